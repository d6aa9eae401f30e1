import { createSignal, createUniqueId, type JSX } from "solid-js";
import { appText } from "../text/app";

/** Shows a link, a secret or code with a Copy button. Line breaks are preserved. */
export function CopyField(props: { label: string; value: string; hint?: JSX.Element }) {
  const id = createUniqueId();
  const [copied, setCopied] = createSignal<string | null>(null);
  const [isSelected, setSelected] = createSignal(false);
  let code!: HTMLElement;
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(props.value);
      setCopied(props.value);
    } catch {
      // The clipboard API requires HTTPS. The older command also works without it.
      getSelection()?.selectAllChildren(code);
      if (document.execCommand("copy")) setCopied(props.value);
      else setSelected(true);
    }
  };
  return (
    <fieldset class="control" aria-describedby={id}>
      <legend>{props.label}</legend>
      <div class="copy">
        <code ref={code}>{props.value}</code>
        <button type="button" aria-live="polite" onClick={() => void copy()}>
          {copied() === props.value ? appText.copied : appText.copy}
        </button>
      </div>
      <p class="control-hint" id={id} aria-live="polite">
        {isSelected() ? appText.copyByHand : props.hint}
      </p>
    </fieldset>
  );
}
