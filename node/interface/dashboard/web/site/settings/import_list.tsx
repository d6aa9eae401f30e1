// The past imports of a site, each of which can be undone.

import { For } from "solid-js";
import { sitePath } from "../../api/client";
import type { ImportDocument, ImportList as Imports } from "../../api/generated";
import { merchantMessage } from "../../api/http";
import type { Site } from "../../api/types";
import { Card, Name, Tag } from "../../kit/layout";
import { type Load, Loaded } from "../../kit/load";
import { Item } from "../../kit/paged";
import { todayIn } from "../../model/dates";
import { days, formatValue } from "../../model/format";
import { formatDateTime } from "../../model/times";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { pollWhile } from "../polling";
import { RemoveButton } from "../records/record_list";
import { importsText } from "./text/imports";

const text = importsText.list;
const tones = { unfinished: "warning", finished: "success", undoing: "info", undone: "info" } as const;

export function ImportList(props: { site: Site; list: Load<Imports> }) {
  const all = (): ImportDocument[] => props.list.value()?.imports ?? [];
  pollWhile(props.list, () => all().some(({ state }) => state === "undoing"));
  return (
    <Card title={text.title}>
      <Loaded load={props.list}>
        {() => (
          <Show when={all().length > 0} fallback={<p class="placeholder">{text.empty}</p>}>
            <ul class="items">
              {/* Rows are keyed by id, so that a refresh keeps their open dialogs. */}
              <For each={all().map(({ id }) => id)}>
                {(id) => (
                  <Show when={all().find((entry) => entry.id === id)}>
                    {(entry) => <Row site={props.site} entry={entry()} onChange={props.list.reload} />}
                  </Show>
                )}
              </For>
            </ul>
          </Show>
        )}
      </Loaded>
    </Card>
  );
}

function Row(props: { site: Site; entry: ImportDocument; onChange: () => void }) {
  const client = useClient();
  const name = (): string => props.entry.name || importsText.kinds[props.entry.kind];
  const summary = (): string => {
    const { kind, count, from, to } = props.entry;
    const dayOf = (time: string): string => todayIn(props.site.timezone, new Date(time));
    const size = (kind === "events" || kind === "access_log" ? text.events : text.rows)(count, formatValue(count));
    return [importsText.kinds[kind], size, from && to && days({ from: dayOf(from), to: dayOf(to) })].filter(Boolean).join(" · ");
  };
  const undo = (): Promise<void> =>
    client.request("DELETE", `${sitePath(props.site.domain)}/imports/${encodeURIComponent(props.entry.id)}`).then(props.onChange);
  return (
    <Item
      title={
        <>
          <Name>{name()}</Name> <Tag tone={tones[props.entry.state]}>{text.states[props.entry.state]}</Tag>
        </>
      }
      detail={
        <>
          {summary()}
          <br />
          {text.started(formatDateTime(props.entry.started))}
          <Show when={props.entry.undo_error}>
            {(cause) => (
              <span class="warning" role="alert">
                <br />
                {text.undoFailed(merchantMessage(cause()))}
              </span>
            )}
          </Show>
        </>
      }
    >
      <Show when={props.entry.state === "finished" || props.entry.state === "unfinished"}>
        <RemoveButton name={name()} verb={text.undo} onRemove={undo}>
          {text.undoHint}
        </RemoveButton>
      </Show>
    </Item>
  );
}
