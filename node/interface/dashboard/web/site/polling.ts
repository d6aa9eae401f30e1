import { createEffect, onCleanup } from "solid-js";
import type { Load } from "../kit/load";

const pauseMs = 2_000;

/** Repeats a load while `isNeeded` is true, one request at a time. A hidden browser tab sends no requests. */
export function pollWhile<Value>(load: Load<Value>, isNeeded: () => boolean): void {
  createEffect(() => {
    if (load.isLoading() || !isNeeded()) return;
    const timer = setInterval(() => document.hidden || load.reload(), pauseMs);
    onCleanup(() => clearInterval(timer));
  });
}
