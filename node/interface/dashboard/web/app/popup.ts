// The state of a popup below a button. It closes on Escape, on a click elsewhere, and when the focus leaves it.

import { type Accessor, createSignal, onCleanup } from "solid-js";

export interface Popup {
  isOpen: Accessor<boolean>;
  toggle: () => void;
  /** Closes the popup and returns the focus to its button. */
  close: () => void;
  /** The `ref` of the element that contains the button, followed by the popup. */
  attach: (element: HTMLElement) => void;
}

export function createPopup(): Popup {
  const [isOpen, setOpen] = createSignal(false);
  let root: HTMLElement | undefined;
  const close = (): void => {
    setOpen(false);
    root?.querySelector("button")?.focus();
  };
  const closeIfOutside = ({ target }: Event): void => {
    if (target instanceof Node && !root?.contains(target)) setOpen(false);
  };
  const controller = new AbortController();
  const { signal } = controller;
  onCleanup(() => controller.abort());
  document.addEventListener("pointerdown", closeIfOutside, { signal });
  document.addEventListener("focusin", closeIfOutside, { signal });
  document.addEventListener("keydown", ({ key }) => key === "Escape" && isOpen() && close(), { signal });
  return { isOpen, toggle: () => void setOpen(!isOpen()), close, attach: (element) => (root = element) };
}
