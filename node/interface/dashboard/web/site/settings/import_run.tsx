// The state and the controls that the import forms share.

import { type Accessor, createSignal, type JSX, onCleanup } from "solid-js";
import { confirmLeaving } from "../../kit/upload";
import { formatShare } from "../../model/format";
import { createAttempt } from "../../view/attempt";
import { Show } from "../../view/conditional";
import { importText as text } from "./text/data";

/** One import or preview. */
export type ImportRun = { isDryRun: boolean; signal: AbortSignal; onRetrying: (isRetrying: boolean) => void };

/** Runs one import or preview at a time, and stops it when the form is removed. `onEnd` is called after an import, but not a preview. */
export function createImportControls(
  run: (run: ImportRun) => Promise<void>,
  onEnd: () => void,
): {
  isRunning: Accessor<boolean>;
  /** Shows the buttons, the error of the last run, and the progress of the current one as a share of 1. */
  ImportControls: (props: { title: string; hasFiles: boolean; progress: number }) => JSX.Element;
} {
  const { attempt, isRunning, ErrorMessage } = createAttempt();
  const [isRetrying, setRetrying] = createSignal(false);
  let controller = new AbortController();
  onCleanup(() => controller.abort());
  confirmLeaving(isRunning, text.leave);

  const start = (isDryRun: boolean): void =>
    void attempt(async () => {
      controller = new AbortController();
      try {
        await run({ isDryRun, signal: controller.signal, onRetrying: setRetrying });
      } finally {
        setRetrying(false);
        if (!isDryRun) onEnd();
      }
    });

  return {
    isRunning,
    ImportControls: (props) => (
      <>
        <ErrorMessage />
        <div class="actions">
          <button type="button" class="primary" disabled={!props.hasFiles} aria-busy={isRunning()} onClick={() => start(false)}>
            {text.start}
          </button>
          <button type="button" disabled={!props.hasFiles} onClick={() => (isRunning() ? controller.abort() : start(true))}>
            {isRunning() ? text.stop : text.preview}
          </button>
        </div>
        <Show when={isRunning()}>
          <div>
            <progress aria-label={props.title} value={props.progress} />
            <p class="control-hint">{isRetrying() ? text.retrying : text.running(formatShare(props.progress, 1))}</p>
          </div>
        </Show>
      </>
    ),
  };
}
