// Loads data for a page, with states for loading and failure.

import { type Accessor, batch, createEffect, createSignal, type JSX, onCleanup } from "solid-js";
import { errorMessage } from "../api/http";
import { appText } from "../text/app";
import { Show } from "../view/conditional";

export interface Load<Value> {
  /** The latest result. It stays available while the next one loads. */
  value: Accessor<Value | undefined>;
  error: Accessor<string | null>;
  isLoading: Accessor<boolean>;
  reload: () => void;
  set: (value: Value) => void;
}

/** Calls `fetchValue` at once, and again whenever a signal changes that it read before its first `await`. */
export function createLoad<Value>(fetchValue: (signal: AbortSignal) => Promise<Value>): Load<Value> {
  const [value, setValue] = createSignal<Value>();
  const [error, setError] = createSignal<string | null>(null);
  const [isLoading, setLoading] = createSignal(true);
  const [track, reload] = createSignal(undefined, { equals: false });
  const set = (value: Value): void => void setValue(() => value);
  createEffect(() => {
    track();
    const controller = new AbortController();
    onCleanup(() => controller.abort());
    setLoading(true);
    setError(null);
    const finish = (store: () => void): void => {
      if (controller.signal.aborted) return;
      batch(() => {
        store();
        setLoading(false);
      });
    };
    fetchValue(controller.signal).then(
      (value) => finish(() => set(value)),
      (cause) => finish(() => setError(errorMessage(cause))),
    );
  });
  return { value, error, isLoading, reload: () => reload(), set };
}

export function Loading() {
  return (
    <p class="placeholder is-loading" role="status">
      <span>{appText.loading}</span>
    </p>
  );
}

export function Failure(props: { message: string; onRetry: () => void }) {
  return (
    <div class="callout" data-tone="danger" role="alert">
      <p>{props.message}</p>
      <button type="button" onClick={() => props.onRetry()}>
        {appText.tryAgain}
      </button>
    </div>
  );
}

/** Renders `children` once `load` has a value, and its loading or error state otherwise. */
export function Loaded<Value extends object>(props: { load: Load<Value>; children: (value: Accessor<Value>) => JSX.Element }) {
  return (
    <Show when={!props.load.error()} fallback={<Failure message={props.load.error() ?? ""} onRetry={props.load.reload} />}>
      <Show when={props.load.value()} fallback={<Loading />}>
        {(value) => props.children(value)}
      </Show>
    </Show>
  );
}
