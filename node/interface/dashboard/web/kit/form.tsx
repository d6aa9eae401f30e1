// A form with a submit button, which shows the progress and the result of its action.

import { createSignal, type JSX } from "solid-js";
import { createAttempt } from "../view/attempt";
import { Show } from "../view/conditional";

export interface FormProps {
  /** The label of the submit button. */
  submit: string;
  /** The error of a failed action is translated and announced. */
  onSubmit: () => Promise<unknown>;
  /** The message after a successful action. It disappears with the next input. */
  done?: string | undefined;
  disabled?: boolean | undefined;
  destructive?: boolean | undefined;
  /** Further buttons next to the submit button. */
  actions?: JSX.Element;
  children?: JSX.Element;
}

export function Form(props: FormProps) {
  const { attempt, isRunning, ErrorMessage } = createAttempt();
  const [isDone, setDone] = createSignal(false);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    if (props.disabled) return;
    void attempt(async () => {
      setDone(false);
      await props.onSubmit();
      setDone(true);
    });
  };
  return (
    <form class="fields" onSubmit={submit} onInput={() => setDone(false)}>
      {props.children}
      <ErrorMessage />
      <div class="actions">
        {/* A button loses the focus when it is disabled, so a running action only marks it as busy. */}
        <button
          type="submit"
          class="primary"
          classList={{ destructive: props.destructive }}
          disabled={props.disabled}
          aria-busy={isRunning()}
        >
          {props.submit}
        </button>
        {props.actions}
        <Show when={props.done !== undefined}>
          <span class="done" role="status">
            {isDone() ? props.done : ""}
          </span>
        </Show>
      </div>
    </form>
  );
}

/** A button that runs an action without confirmation, and shows its error. */
export function ActionButton(props: { onClick: () => Promise<unknown>; class?: string; label?: string; children: JSX.Element }) {
  const { attempt, isRunning, ErrorMessage } = createAttempt();
  return (
    <>
      <button
        type="button"
        class={props.class}
        aria-label={props.label}
        aria-busy={isRunning()}
        onClick={() => void attempt(props.onClick)}
      >
        {props.children}
      </button>
      <ErrorMessage />
    </>
  );
}
