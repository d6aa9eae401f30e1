// Changes that the node may refuse, and its reason.

import { type Accessor, createSignal, type JSX, Show } from "solid-js";
import { problem } from "../api/client";

export function createAttempt(): {
  attempt: (deed: () => Promise<unknown>) => Promise<void>;
  isRunning: Accessor<boolean>;
  Refusal: () => JSX.Element;
} {
  const [error, setError] = createSignal<string | null>(null);
  const [isRunning, setRunning] = createSignal(false);
  return {
    attempt: async (deed) => {
      // A second click means the same change.
      if (isRunning()) return;
      setRunning(true);
      setError(null);
      await deed().catch((cause) => setError(problem(cause)));
      setRunning(false);
    },
    isRunning,
    Refusal: () => (
      <Show when={error()}>
        <p class="warning" role="alert">
          {error()}
        </p>
      </Show>
    ),
  };
}
