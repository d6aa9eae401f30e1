// Polls an endpoint, one request at a time, and keeps the last successful response.

import { type Accessor, createSignal, onCleanup } from "solid-js";
import { errorMessage } from "../api/client";

const pauseMs = 5_000;
/** The request timeout. */
const timeoutMs = 10_000;

export interface Poll<Result> {
  latest: Accessor<{ response: Result; at: Date } | null>;
  /** The error of the last request, if it failed. */
  error: Accessor<string | null>;
}

export function createPoll<Result>(fetchResult: (signal: AbortSignal) => Promise<Result>): Poll<Result> {
  const [latest, setLatest] = createSignal<{ response: Result; at: Date } | null>(null);
  const [error, setError] = createSignal<string | null>(null);
  const controller = new AbortController();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const poll = async (): Promise<void> => {
    let failure: string | null = null;
    try {
      const response = await fetchResult(AbortSignal.any([controller.signal, AbortSignal.timeout(timeoutMs)]));
      if (!controller.signal.aborted) setLatest({ response, at: new Date() });
    } catch (cause) {
      failure = errorMessage(cause);
    }
    if (controller.signal.aborted) return;
    setError(failure);
    timer = setTimeout(() => void poll(), pauseMs);
  };
  void poll();
  onCleanup(() => {
    controller.abort();
    clearTimeout(timer);
  });
  return { latest, error };
}
