// Shows whether one event or order was counted.

import { createSignal, For, onCleanup } from "solid-js";
import { hasStatus } from "../../api/client";
import type { EventDocument, VisitEventDocument, VisitsRequest } from "../../api/generated";
import type { Site } from "../../api/types";
import { Field } from "../../kit/fields";
import { Form } from "../../kit/form";
import { Card, Name, Notice } from "../../kit/layout";
import { wallClock } from "../../model/dates";
import { formatValue } from "../../model/format";
import { Show } from "../../view/conditional";
import { Prose } from "../../view/prose";
import { useClient } from "../../view/session";
import { explain, type Reason } from "../reasons";
import { lookupText as text } from "./text/data";

interface Finding {
  message: string;
  /** The reason why the event was ignored. */
  reason: Reason | null;
  /** Pairs of a label and a value. */
  facts: string[][];
}

const isUuid = (id: string): boolean => /^[0-9a-f]{32}$/i.test(id.replaceAll("-", ""));

export function EventLookup(props: { site: Site }) {
  const client = useClient();
  const [id, setId] = createSignal("");
  const [name, setName] = createSignal("");
  const [found, setFound] = createSignal<Finding | null>(null);
  const [isMissing, setMissing] = createSignal(false);
  const controller = new AbortController();
  onCleanup(() => controller.abort());
  const findEvent = async (id: string): Promise<Finding | null> => {
    const query = { site: props.site.domain, name: name().trim() };
    if (!query.name && !isUuid(id)) return null;
    try {
      const event = await client.request<EventDocument>("GET", `/api/v1/events/${encodeURIComponent(id)}`, { query });
      const reason = event.verdict === "accepted" ? null : explain(event.reason ?? "");
      return { message: reason ? text.ignored : text.counted, reason, facts: facts(event) };
    } catch (error) {
      if (!hasStatus(error, 404)) throw error;
      return null;
    }
  };
  const findOrder = async (order_id: string): Promise<Finding | null> => {
    // With this metric, the response also lists the orders that have no visit.
    const request: VisitsRequest = { site_id: props.site.domain, date_range: "all", order_id, metric: "orders" };
    const { visits } = await client.analyze("visits", request, controller.signal);
    if (visits.length === 0) return null;
    // The response has the buyer's latest orders, and an order with several IDs appears under only one of them.
    const orders = visits.flatMap(({ events }) => events).filter((event) => event.order_id);
    const order = orders.length === 1 ? orders[0] : orders.find((event) => event.order_id === order_id);
    return { message: text.orderCounted, reason: null, facts: order ? orderFacts(order) : [] };
  };
  const find = async (): Promise<void> => {
    setFound(null);
    setMissing(false);
    const wanted = id().trim();
    setFound((await findEvent(wanted)) ?? (await findOrder(wanted)));
    setMissing(!found());
  };
  const time = (instant: string): string => wallClock(props.site.timezone, new Date(instant));
  const orderFacts = (order: VisitEventDocument): string[][] =>
    [
      [text.name, order.name],
      [text.page, order.page],
      [text.time, time(order.time)],
      [text.amount, order.revenue ? formatValue(order.revenue, "money") : ""],
    ].filter(([, value]) => value);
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
          <Field label={text.name} hint={text.nameHint} value={name()} onInput={setName} autocomplete="off" />
        </div>
      </Form>
      <Show when={isMissing()}>
        <Notice tone="warning">{text.missing}</Notice>
      </Show>
      <Show when={found()}>
        {(found) => (
          <>
            <Show when={found().reason} fallback={<Notice tone="success">{found().message}</Notice>}>
              {(reason) => (
                <Notice tone="warning">
                  {found().message} {reason().title}. <Prose text={reason().remedy} />
                </Notice>
              )}
            </Show>
            <Show when={found().facts.length > 0}>
              <table class="data-table">
                <tbody>
                  <For each={found().facts}>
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
