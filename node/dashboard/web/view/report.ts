// One query of the page: asked again when it changes, the one before aborted. What was shown stays until the
// new answer is there, so nothing flickers.

import { type Accessor, createEffect, createMemo, createSignal, onCleanup } from "solid-js";
import { problem } from "../api/client";
import type { Answer, Query } from "../api/types";
import { useClient } from "./session";

/** From then on a reader wonders whether anything still happens. */
const slowMsMin = 1_000;

export interface Report {
  answer: Accessor<Answer | null>;
  /** The query that `answer` belongs to. */
  asked: Accessor<Query | null>;
  error: Accessor<string | null>;
  isLoading: Accessor<boolean>;
  /** It has been loading for longer than a second. */
  isSlow: Accessor<boolean>;
}

/** Those that stand on the page. */
const [reports, setReports] = createSignal<Report[]>([]);

/** The most events that an answer about these days could not look at. */
export function unlistedEvents(range: Query["date_range"]): number {
  const shown = reports().filter((report) => String(report.asked()?.date_range) === String(range));
  return Math.max(0, ...shown.map((report) => report.answer()?.meta.unlisted_events ?? 0));
}

/** `query` gives `null` while there is nothing to ask; `pulse` asks the same again, quietly. */
export function createReport(query: Accessor<Query | null>, pulse: Accessor<number>): Report {
  const client = useClient();
  const [shown, setShown] = createSignal<{ answer: Answer; asked: Query } | null>(null);
  const [error, setError] = createSignal<string | null>(null);
  const [isLoading, setLoading] = createSignal(false);
  // A query with the same content is the same query, whatever made it anew.
  const distinct = createMemo(query, null, { equals: (a, b) => JSON.stringify(a) === JSON.stringify(b) });
  let site: string | undefined;

  createEffect(() => {
    const asked = distinct();
    setError(null);
    setLoading(asked !== null);
    // Another site's numbers must not stand under this site's name, not even for a moment.
    if (asked?.site_id !== site) setShown(null);
    site = asked?.site_id;
    if (!asked) return;

    const control = new AbortController();
    onCleanup(() => control.abort());
    let isRunning = false;
    const ask = async (): Promise<void> => {
      isRunning = true;
      try {
        const answer = await client.query(asked, control.signal);
        if (control.signal.aborted) return;
        setShown({ answer, asked });
        setError(null);
      } catch (cause) {
        if (control.signal.aborted) return;
        setError(problem(cause));
      }
      isRunning = false;
      setLoading(false);
    };
    createEffect(() => {
      pulse();
      // A slow answer is waited for: asked anew at each pulse, it would never come.
      if (!isRunning) void ask();
    });
  });

  const report: Report = {
    answer: () => shown()?.answer ?? null,
    asked: () => shown()?.asked ?? null,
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
    const waiting = setTimeout(() => setSlow(true), slowMsMin);
    onCleanup(() => clearTimeout(waiting));
  });
  return isSlow;
}

/** True if an answer calls a metric an estimate. */
export const isEstimate = (answer: Answer | null, metric: string): boolean =>
  answer?.meta.approximate?.some((estimate) => estimate.metric === metric) ?? false;
