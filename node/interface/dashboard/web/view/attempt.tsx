// Runs a user action that can fail, and displays its error.

import { type Accessor, createSignal, type JSX } from "solid-js";
import { errorDetail, errorMessage } from "../api/http";
import { language } from "../text/language";
import { Show } from "./conditional";

export function createAttempt(): {
  attempt: (action: () => Promise<unknown>) => Promise<void>;
  isRunning: Accessor<boolean>;
  ErrorMessage: () => JSX.Element;
} {
  const [failure, setFailure] = createSignal<{ cause: unknown } | null>(null);
  const [isRunning, setRunning] = createSignal(false);
  return {
    attempt: async (action) => {
      // Ignore repeated clicks while the action is running.
      if (isRunning()) return;
      setRunning(true);
      setFailure(null);
      try {
        await action();
      } catch (cause) {
        setFailure({ cause });
      }
      setRunning(false);
    },
    isRunning,
    ErrorMessage: () => (
      <Show when={failure()}>
        {(failure) => (
          <p class="warning" role="alert">
            {errorMessage(failure().cause)}
            <Show when={language !== "en" && errorDetail(failure().cause)}>{(detail) => <span lang="en"> ({detail()})</span>}</Show>
          </p>
        )}
      </Show>
    ),
  };
}
