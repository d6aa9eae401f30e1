// Shows whether one event was counted.

import { createSignal, For } from "solid-js";
import { hasStatus } from "../../api/client";
import type { EventDocument } from "../../api/generated";
import type { Site } from "../../api/types";
import { Field } from "../../kit/fields";
import { Form } from "../../kit/form";
import { Card, Name, Notice } from "../../kit/layout";
import { wallClock } from "../../model/dates";
import { Show } from "../../view/conditional";
import { Prose } from "../../view/prose";
import { useClient } from "../../view/session";
import { explain } from "../reasons";
import { lookupText as text } from "./text/data";

const isUuid = (id: string): boolean => /^[0-9a-f]{32}$/i.test(id.replaceAll("-", ""));

export function EventLookup(props: { site: Site }) {
  const client = useClient();
  const [id, setId] = createSignal("");
  const [name, setName] = createSignal("");
  const [found, setFound] = createSignal<EventDocument | null>(null);
  const [isMissing, setMissing] = createSignal(false);
  const find = async (): Promise<void> => {
    setFound(null);
    setMissing(false);
    const query = { site: props.site.domain, name: name().trim() };
    try {
      setFound(await client.request<EventDocument>("GET", `/api/v1/events/${encodeURIComponent(id().trim())}`, { query }));
    } catch (error) {
      if (!hasStatus(error, 404)) throw error;
      setMissing(true);
    }
  };
  const time = (instant: string): string => wallClock(props.site.timezone, new Date(instant));
  const facts = ({ event, visit }: EventDocument): string[][] => [
    ...(event
      ? [
          [text.name, event.name],
          [text.page, event.hostname + event.page],
          [text.time, time(event.time)],
          [text.received, time(event.received)],
        ]
      : []),
    ...(visit
      ? [
          [text.visitor, visit.visitor],
          [text.visit, `${time(visit.first)} – ${time(visit.last)}`],
        ]
      : []),
  ];
  return (
    <Card title={text.title} hint={text.hint}>
      <Form submit={text.find} onSubmit={find} disabled={!id().trim()}>
        <div class="field-grid">
          <Field label={text.id} hint={text.idHint} value={id()} onInput={setId} autocomplete="off" spellcheck={false} required />
          <Field
            label={text.name}
            hint={text.nameHint}
            value={name()}
            onInput={setName}
            autocomplete="off"
            required={!isUuid(id().trim())}
          />
        </div>
      </Form>
      <Show when={isMissing()}>
        <Notice tone="warning">{text.missing}</Notice>
      </Show>
      <Show when={found()}>
        {(found) => (
          <>
            <Show when={found().verdict !== "accepted"} fallback={<Notice tone="success">{text.counted}</Notice>}>
              <Notice tone="warning">
                {text.ignored} {explain(found().reason ?? "").title}. <Prose text={explain(found().reason ?? "").remedy} />
              </Notice>
            </Show>
            <Show when={facts(found()).length > 0}>
              <table class="data-table">
                <tbody>
                  <For each={facts(found())}>
                    {([label, value = ""]) => (
                      <tr>
                        <th scope="row" class="muted">
                          {label}
                        </th>
                        <td>
                          <Name>{value}</Name>
                        </td>
                      </tr>
                    )}
                  </For>
                </tbody>
              </table>
            </Show>
          </>
        )}
      </Show>
    </Card>
  );
}
