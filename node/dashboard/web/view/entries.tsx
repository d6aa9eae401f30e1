// A list in a dialog, with a remove button for each entry.

import { For, type JSX } from "solid-js";
import { Show } from "./conditional";
import { Cross } from "./dialog";

export function Entries<Item>(props: {
  label: string;
  each: Item[];
  children: (item: Item) => JSX.Element;
  /** The accessible label of the remove button. */
  remove: (item: Item) => string;
  /** `null` if the user may not remove entries. */
  onRemove: ((item: Item) => void) | null;
}) {
  return (
    <ul class="entries" aria-label={props.label}>
      <For each={props.each}>
        {(item) => (
          <li>
            {props.children(item)}
            <Show when={props.onRemove}>
              <button
                type="button"
                class="quiet"
                aria-label={props.remove(item)}
                title={props.remove(item)}
                onClick={() => props.onRemove?.(item)}
              >
                <Cross />
              </button>
            </Show>
          </li>
        )}
      </For>
    </ul>
  );
}
