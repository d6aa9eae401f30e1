// Fetches a forecast, and fetches it again when its query changes.

import { type Accessor, createEffect, createMemo, createSignal, onCleanup } from "solid-js";
import { errorMessage } from "../api/client";
import type { Forecast, ForecastQuery } from "../api/forecast";
import { useClient } from "./session";

/** A response is discarded when the query changes. `bucket` is the current time bucket; a new bucket triggers a refresh. */
export function createForecast(
  query: Accessor<ForecastQuery | null>,
  bucket: Accessor<string> = () => "",
): { response: Accessor<Forecast | null>; error: Accessor<string | null> } {
  const client = useClient();
  const key = createMemo(() => JSON.stringify(query()));
  const currentBucket = createMemo(bucket);
  const [last, setLast] = createSignal<{ key: string; response?: Forecast; error?: string } | null>(null);
  createEffect(() => {
    const request = key();
    const parsedQuery = JSON.parse(request) as ForecastQuery | null;
    currentBucket();
    if (!parsedQuery) return;
    const controller = new AbortController();
    onCleanup(() => controller.abort());
    client.forecast(parsedQuery, controller.signal).then(
      (response) => controller.signal.aborted || setLast({ key: request, response }),
      (cause) => controller.signal.aborted || setLast({ key: request, error: errorMessage(cause) }),
    );
  });
  const current = createMemo(() => (last()?.key === key() ? last() : null));
  return { response: () => current()?.response ?? null, error: () => current()?.error ?? null };
}
