// Labelled form controls.

import { createSignal, createUniqueId, For, type JSX, onMount, splitProps } from "solid-js";
import { appText } from "../text/app";
import { createAttempt } from "../view/attempt";
import { Show } from "../view/conditional";

interface Labelled {
  label: string;
  hint?: JSX.Element;
}

interface TextProps extends Labelled {
  value: string;
  onInput: (value: string) => void;
}

type Attributes<All> = Omit<All, keyof TextProps | "id" | "onChange">;

/** Lays out a label, a control and a hint. `children` receives the attributes that connect the control to them. */
export function Control(props: Labelled & { children: (link: { id: string; "aria-describedby": string | undefined }) => JSX.Element }) {
  const id = createUniqueId();
  return (
    <div class="control">
      <label for={id}>{props.label}</label>
      {props.children({ id, "aria-describedby": `${id}-hint` })}
      <p class="control-hint" id={`${id}-hint`}>
        {props.hint}
      </p>
    </div>
  );
}

/** A text input. Other properties become attributes. With `type="password"`, it has a button that reveals the text. */
export function Field(props: TextProps & Attributes<JSX.InputHTMLAttributes<HTMLInputElement>>) {
  const [own, attributes] = splitProps(props, ["label", "hint", "value", "onInput", "type"]);
  const [isRevealed, setRevealed] = createSignal(false);
  let input!: HTMLInputElement;
  // Browsers apply `autofocus` only once for each page load. Taking the focus would close a menu that was opened while the
  // page was loading. A menu that led to this page has closed by the time of the microtask.
  if (attributes.autofocus) onMount(() => queueMicrotask(() => document.querySelector(".popup") || input.focus()));
  return (
    <Control label={own.label} hint={own.hint}>
      {(link) => (
        <div class="control-box">
          <input
            {...attributes}
            {...link}
            ref={input}
            type={isRevealed() ? "text" : (own.type ?? "text")}
            value={own.value}
            onInput={(event) => own.onInput(event.currentTarget.value)}
          />
          <Show when={own.type === "password"}>
            <button type="button" class="quiet" onClick={() => setRevealed(!isRevealed())}>
              {isRevealed() ? appText.hidePassword : appText.showPassword}
            </button>
          </Show>
        </div>
      )}
    </Control>
  );
}

export function TextArea(props: TextProps & Attributes<JSX.TextareaHTMLAttributes<HTMLTextAreaElement>>) {
  const [own, attributes] = splitProps(props, ["label", "hint", "value", "onInput"]);
  return (
    <Control label={own.label} hint={own.hint}>
      {(link) => (
        <textarea rows={4} {...attributes} {...link} value={own.value} onInput={(event) => own.onInput(event.currentTarget.value)} />
      )}
    </Control>
  );
}

export interface SelectProps<Value extends string> extends Labelled {
  value: Value;
  options: readonly { value: Value; label: string }[];
  onChange: (value: Value) => void;
  disabled?: boolean;
}

export function Select<Value extends string>(props: SelectProps<Value>) {
  return (
    <Control label={props.label} hint={props.hint}>
      {(link) => (
        <select {...link} disabled={props.disabled} onChange={(event) => props.onChange(event.currentTarget.value as Value)}>
          <For each={props.options}>
            {(option) => (
              <option value={option.value} selected={option.value === props.value}>
                {option.label}
              </option>
            )}
          </For>
        </select>
      )}
    </Control>
  );
}

/** An on/off switch. If `onChange` returns a promise that fails, the switch returns to `checked` and shows the error. */
export function Toggle(props: Labelled & { checked: boolean; onChange: (checked: boolean) => unknown; disabled?: boolean }) {
  const id = createUniqueId();
  const { attempt, isRunning, ErrorMessage } = createAttempt();
  const change = async (input: HTMLInputElement): Promise<void> => {
    await attempt(async () => props.onChange(input.checked));
    input.checked = props.checked;
  };
  return (
    <div class="toggle">
      <div>
        <label for={id}>{props.label}</label>
        <p class="control-hint" id={`${id}-hint`}>
          {props.hint}
        </p>
        <ErrorMessage />
      </div>
      <input
        id={id}
        type="checkbox"
        role="switch"
        checked={props.checked}
        aria-checked={props.checked}
        aria-busy={isRunning()}
        aria-describedby={`${id}-hint`}
        disabled={props.disabled}
        onChange={(event) => void change(event.currentTarget)}
      />
    </div>
  );
}
