// Dialogs that contain a form, such as the confirmation of a destructive action.

import { createSignal, type JSX } from "solid-js";
import { appText } from "../text/app";
import { Show } from "../view/conditional";
import { Dialog } from "../view/dialog";
import { Field } from "./fields";
import { Form, type FormProps } from "./form";

/** A dialog with a form and a Cancel button. It calls `onClose` after a successful action, unless `staysOpen` is set. */
export function FormDialog(props: Omit<FormProps, "actions" | "done"> & { title: string; onClose: () => void; staysOpen?: boolean }) {
  const submit = async (): Promise<void> => {
    await props.onSubmit();
    if (!props.staysOpen) props.onClose();
  };
  return (
    <Dialog title={props.title} onClose={props.onClose}>
      <Form
        submit={props.submit}
        onSubmit={submit}
        disabled={props.disabled}
        destructive={props.destructive}
        actions={
          <button type="button" onClick={() => props.onClose()}>
            {appText.cancel}
          </button>
        }
      >
        {props.children}
      </Form>
    </Dialog>
  );
}

export interface ConfirmProps {
  title: string;
  /** The label of the button that runs the action. */
  confirm: string;
  onConfirm: () => Promise<unknown>;
  /** A text that the user must type, such as the domain of a site. */
  typed?: string;
  /** The consequences of the action, and any further fields. */
  children?: JSX.Element;
}

export function Confirm(props: ConfirmProps & { onClose: () => void }) {
  const [typed, setTyped] = createSignal("");
  return (
    <FormDialog
      title={props.title}
      submit={props.confirm}
      destructive
      disabled={props.typed !== undefined && typed().trim() !== props.typed}
      onSubmit={props.onConfirm}
      onClose={props.onClose}
    >
      {props.children}
      <Show when={props.typed}>
        {(word) => (
          <Field
            label={appText.typeToConfirm(word())}
            value={typed()}
            onInput={setTyped}
            autocomplete="off"
            autocapitalize="none"
            autofocus
          />
        )}
      </Show>
    </FormDialog>
  );
}

/** A button that opens `Confirm`. `button` is its text, and `label` its accessible name if the text alone is ambiguous. */
export function ConfirmButton(props: ConfirmProps & { button: string; label?: string; quiet?: boolean }) {
  const [isOpen, setOpen] = createSignal(false);
  return (
    <>
      <button type="button" class={props.quiet ? "quiet" : "destructive"} aria-label={props.label} onClick={() => setOpen(true)}>
        {props.button}
      </button>
      <Show when={isOpen()}>
        <Confirm {...props} onClose={() => setOpen(false)} />
      </Show>
    </>
  );
}
