// Runs a user action that can fail, and displays its error.

import { type Accessor, createSignal, type JSX } from "solid-js";
import { errorMessage } from "../api/client";
import { Show } from "./conditional";

export function createAttempt(): {
  attempt: (action: () => Promise<unknown>) => Promise<void>;
  isRunning: Accessor<boolean>;
  ErrorMessage: () => JSX.Element;
} {
  const [error, setError] = createSignal<string | null>(null);
  const [isRunning, setRunning] = createSignal(false);
  return {
    attempt: async (action) => {
      // Ignore repeated clicks while the action is running.
      if (isRunning()) return;
      setRunning(true);
      setError(null);
      await action().catch((cause) => setError(errorMessage(cause)));
      setRunning(false);
    },
    isRunning,
    ErrorMessage: () => (
      <Show when={error()}>
        <p class="warning" role="alert">
          {error()}
        </p>
      </Show>
    ),
  };
}
