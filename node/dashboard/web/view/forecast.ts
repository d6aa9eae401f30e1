// One question for a forecast, asked again when it changes.

import { type Accessor, createEffect, createMemo, createSignal, onCleanup } from "solid-js";
import { problem } from "../api/client";
import type { Forecast, ForecastQuery } from "../api/forecast";
import { useClient } from "./session";

/** An answer stands only as long as its question does. `bucket` is the one under way: with the next there is more to judge. */
export function createForecast(
  query: Accessor<ForecastQuery | null>,
  bucket: Accessor<string> = () => "",
): { answer: Accessor<Forecast | null>; error: Accessor<string | null> } {
  const client = useClient();
  const key = createMemo(() => JSON.stringify(query()));
  const moment = createMemo(bucket);
  const [last, setLast] = createSignal<{ key: string; answer?: Forecast; error?: string } | null>(null);
  createEffect(() => {
    const asked = key();
    const question = JSON.parse(asked) as ForecastQuery | null;
    moment();
    if (!question) return;
    const control = new AbortController();
    onCleanup(() => control.abort());
    client.forecast(question, control.signal).then(
      (answer) => control.signal.aborted || setLast({ key: asked, answer }),
      (cause) => control.signal.aborted || setLast({ key: asked, error: problem(cause) }),
    );
  });
  const current = createMemo(() => (last()?.key === key() ? last() : null));
  return { answer: () => current()?.answer ?? null, error: () => current()?.error ?? null };
}
