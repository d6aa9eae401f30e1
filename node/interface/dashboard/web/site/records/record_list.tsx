// A list of a site's records with its loading, error and empty states, and the button that removes one.

import { type Accessor, For, type JSX, Switch } from "solid-js";
import type { Kept } from "../../api/types";
import { ConfirmButton } from "../../kit/confirm";
import { Failure, Loading } from "../../kit/load";
import { plainName } from "../../model/names";
import { Match, Show } from "../../view/conditional";
import type { Records } from "../../view/records";
import { recordsText as text } from "./text";
import "./records.css";

/** Rows are keyed by id, so that a refresh keeps their focus and their open dialogs. */
export function RecordList<Kind extends keyof Kept>(props: {
  records: Records<Kind>;
  empty: string;
  /** Sorts the records. The default is the order in which they were created. */
  compare?: (a: Kept[Kind], b: Kept[Kind]) => number;
  children: (record: Accessor<Kept[Kind]>) => JSX.Element;
}) {
  const ids = () => (props.compare ? props.records.list().toSorted(props.compare) : props.records.list()).map(({ id }) => id);
  return (
    <Switch fallback={<p class="placeholder">{props.empty}</p>}>
      <Match when={!props.records.isLoaded()}>
        <Show when={props.records.error()} fallback={<Loading />}>
          {(message) => <Failure message={message()} onRetry={props.records.reload} />}
        </Show>
      </Match>
      <Match when={ids().length > 0}>
        <ul class="items">
          <For each={ids()}>
            {(id) => <Show when={props.records.list().find((record) => record.id === id)}>{(record) => props.children(record)}</Show>}
          </For>
        </ul>
      </Match>
    </Switch>
  );
}

/** `children` describes the consequences. */
export function RemoveButton(props: { name: string; verb?: string; onRemove: () => Promise<unknown>; children: string }) {
  const verb = (): string => props.verb ?? text.remove;
  const label = (): string => text.actOn(verb(), plainName(props.name));
  return (
    <ConfirmButton quiet button={verb()} label={label()} title={label()} confirm={verb()} onConfirm={props.onRemove}>
      <p>{props.children}</p>
    </ConfirmButton>
  );
}
