// A modal dialog. The browser traps the focus and closes the dialog on Escape.

import { type JSX, onCleanup, onMount } from "solid-js";
import { appText } from "../text/app";

export function Dialog(props: { title: string; isWide?: boolean; onClose: () => void; children: JSX.Element }) {
  let dialog!: HTMLDialogElement;
  onMount(() => {
    const opener = document.activeElement;
    dialog.showModal();
    onCleanup(() => {
      if (opener instanceof HTMLElement && opener.isConnected) opener.focus();
    });
  });
  return (
    <dialog
      ref={dialog}
      class="dialog"
      classList={{ "is-wide": !!props.isWide }}
      aria-label={props.title}
      onClose={() => props.onClose()}
      onPointerDown={(event) => event.target === dialog && dialog.close()}
    >
      <div class="dialog-body">
        <header class="dialog-head">
          <h2>{props.title}</h2>
          <button type="button" class="quiet" aria-label={appText.close} onClick={() => dialog.close()}>
            <Cross />
          </button>
        </header>
        {props.children}
      </div>
    </dialog>
  );
}

export function Cross() {
  return (
    <svg class="cross" viewBox="0 0 16 16" aria-hidden="true">
      <path d="m4 4 8 8M12 4l-8 8" />
    </svg>
  );
}
