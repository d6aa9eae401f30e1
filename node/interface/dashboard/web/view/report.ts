// Runs a query, and runs it again when it changes, cancelling the previous request. The previous response stays visible until the new
// one arrives, so the page does not flicker.

import { type Accessor, createEffect, createMemo, createSignal, onCleanup } from "solid-js";
import { errorMessage } from "../api/client";
import type { Answer, Query } from "../api/types";
import type { Accuracy } from "../model/accuracy";
import { useClient } from "./session";

/** A request that takes longer than this shows a progress bar. */
const slowMsMin = 1_000;

export interface Report<Request = Query, Result = Answer> {
  response: Accessor<Result | null>;
  /** The query that `response` belongs to. */
  request: Accessor<Request | null>;
  error: Accessor<string | null>;
  isLoading: Accessor<boolean>;
  /** Whether the report has been loading for longer than `slowMsMin`. */
  isSlow: Accessor<boolean>;
}

type AnyRequest = Pick<Query, "site_id" | "date_range">;
type AnyResult = { meta: Accuracy };

/** All reports that are currently on the page. */
const [reports, setReports] = createSignal<Report<AnyRequest, AnyResult>[]>([]);

/** Returns the accuracy of all responses for a range. */
export function accuracyIn(range: Query["date_range"]): Accuracy[] {
  const shown = reports().filter((report) => String(report.request()?.date_range) === String(range));
  return shown.flatMap((report) => report.response()?.meta ?? []);
}

export const isAnyReportLoading = (): boolean => reports().some((report) => report.isLoading());

/** Returns whether a report has a response or has failed. */
export const hasFinished = (report: Report): boolean => report.response() !== null || report.error() !== null;

/**
 * `query` returns `null` while there is nothing to fetch. `refreshTick` repeats the query without a loading state. Until `isReady` is
 * true, the report is in its loading state but sends nothing.
 */
export function createReport(query: Accessor<Query | null>, refreshTick: Accessor<number>, isReady?: Accessor<boolean>): Report {
  const client = useClient();
  return createRequest(query, (request, signal) => client.query(request, signal), refreshTick, isReady);
}

/** Like `createReport`, for any request about a site and period. */
export function createRequest<Request extends AnyRequest, Result extends AnyResult>(
  query: Accessor<Request | null>,
  send: (request: Request, signal: AbortSignal) => Promise<Result>,
  refreshTick: Accessor<number>,
  isReady: Accessor<boolean> = () => true,
): Report<Request, Result> {
  const [shown, setShown] = createSignal<{ response: Result; request: Request } | null>(null);
  const [error, setError] = createSignal<string | null>(null);
  const [isLoading, setLoading] = createSignal(false);
  // Queries are compared by content.
  const distinct = createMemo(query, null, { equals: (a, b) => JSON.stringify(a) === JSON.stringify(b) });
  let site: string | undefined;

  createEffect(() => {
    const request = distinct();
    setError(null);
    setLoading(request !== null);
    // Never show one site's data under another site's name.
    if (request?.site_id !== site) setShown(null);
    site = request?.site_id;
    if (!request || !isReady()) return;

    const controller = new AbortController();
    onCleanup(() => controller.abort());
    let isRunning = false;
    const fetchReport = async (): Promise<void> => {
      isRunning = true;
      try {
        const response = await send(request, controller.signal);
        if (controller.signal.aborted) return;
        setShown({ response, request });
        setError(null);
      } catch (cause) {
        if (controller.signal.aborted) return;
        setError(errorMessage(cause));
      }
      isRunning = false;
      setLoading(false);
    };
    createEffect(() => {
      refreshTick();
      // A running request is not restarted. Otherwise a request that is slower than the refresh interval would never finish.
      if (!isRunning) void fetchReport();
    });
  });

  const report: Report<Request, Result> = {
    response: () => shown()?.response ?? null,
    request: () => shown()?.request ?? null,
    error,
    isLoading,
    isSlow: createSlow(isLoading),
  };
  setReports((all) => [...all, report]);
  onCleanup(() => setReports((all) => all.filter((other) => other !== report)));
  return report;
}

export function createSlow(isLoading: Accessor<boolean>): Accessor<boolean> {
  const [isSlow, setSlow] = createSignal(false);
  createEffect(() => {
    setSlow(false);
    if (!isLoading()) return;
    const timer = setTimeout(() => setSlow(true), slowMsMin);
    onCleanup(() => clearTimeout(timer));
  });
  return isSlow;
}

/** Returns whether the response marks a metric as an estimate. */
export const isEstimate = (response: Answer | null, metric: string): boolean =>
  response?.meta.approximate?.some((estimate) => estimate.metric === metric) ?? false;
