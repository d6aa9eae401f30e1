// A code snippet with a copy button.

import { createSignal } from "solid-js";
import { text } from "../text";

export function Snippet(props: { text: string }) {
  const [copied, setCopied] = createSignal<string | null>(null);
  let code!: HTMLElement;
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(props.text);
      setCopied(props.text);
    } catch {
      // The clipboard requires HTTPS and permission. Without them, select the text so that the user can copy it.
      getSelection()?.selectAllChildren(code);
    }
  };
  return (
    <div class="snippet">
      <code ref={code}>{props.text}</code>
      <button type="button" onClick={() => void copy()}>
        {copied() === props.text ? text.app.copied : text.app.copy}
      </button>
    </div>
  );
}
