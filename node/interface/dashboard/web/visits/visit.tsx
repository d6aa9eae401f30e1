// One visit: a summary row that expands into its events and the rules behind its source and channel.

import { createSignal, For, Index } from "solid-js";
import type { VisitDocument, VisitEventDocument } from "../api/generated";
import { dimensionLabel, valueLabel } from "../model/dimensions";
import { formatDuration, formatShortBucket, formatValue } from "../model/format";
import { revenueOf } from "../model/visits";
import { Show } from "../view/conditional";
import { Icon } from "../view/icon";
import { ValueIcon } from "../view/value_icon";
import { visitsText as text } from "./text";

const detailDimensions = ["source", "channel", "utm_campaign", "referrer", "country", "city", "device", "os", "browser"].map(
  (name) => "visit:" + name,
);

/** A live visit shows its latest page instead of its first one. */
export function Visit(props: {
  visit: VisitDocument;
  isOpen?: boolean;
  isLive?: boolean;
  onPerson?: ((person: string) => void) | undefined;
}) {
  const [isOpen, setOpen] = createSignal(!!props.isOpen);
  const value = (dimension: string): string => props.visit.dimensions[dimension] ?? "";
  const label = (dimension: string): string => valueLabel(dimension, value(dimension));
  const revenue = () => revenueOf(props.visit.events);
  const rule = (dimension: string) => ({ "visit:source": props.visit.source_rule, "visit:channel": props.visit.channel_rule })[dimension];
  return (
    <details class="visit" open={!!props.isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        <Icon name="right" />
        <time datetime={props.visit.start}>{formatShortBucket(props.visit.start.slice(0, 19), "hour")}</time>
        <span class="visit-source">
          <ValueIcon dimension="visit:source" value={value("visit:source")} showsFlags />
          <bdi>{label("visit:source")}</bdi>
        </span>
        <bdi class="visit-page">{props.visit.events.at(props.isLive ? -1 : 0)?.page}</bdi>
        <span class="visit-icons">
          <For each={["visit:country", "visit:device", "visit:browser"]}>
            {(dimension) => (
              <span role="img" aria-label={label(dimension)} title={label(dimension)}>
                <ValueIcon dimension={dimension} value={value(dimension)} showsFlags />
              </span>
            )}
          </For>
        </span>
        <span class="visit-length muted">
          {text.events(props.visit.events.length + props.visit.more_events)} · {formatDuration(props.visit.duration_seconds)}
        </span>
        <strong class="visit-revenue">{revenue().length > 0 && formatValue(revenue())}</strong>
      </summary>
      <Show when={isOpen()}>
        <div class="visit-body">
          <div>
            <ol class="visit-events">
              <Index each={props.visit.events}>{(event) => <VisitEvent event={event()} />}</Index>
            </ol>
            <Show when={props.visit.more_events}>{(count) => <p class="muted">{text.moreEvents(text.events(count()))}</p>}</Show>
          </div>
          <div class="visit-facts">
            <dl>
              <For each={detailDimensions.filter((dimension) => dimension in props.visit.dimensions)}>
                {(dimension) => (
                  <>
                    <dt>{dimensionLabel(dimension)}</dt>
                    <dd>
                      <bdi>{label(dimension)}</bdi>
                      <Show when={rule(dimension)}>
                        <p class="muted" lang="en">
                          {rule(dimension)}
                        </p>
                      </Show>
                    </dd>
                  </>
                )}
              </For>
            </dl>
            <Show when={props.onPerson}>
              <button type="button" onClick={() => props.onPerson?.(props.visit.person)}>
                {text.person}
              </button>
            </Show>
          </div>
        </div>
      </Show>
    </details>
  );
}

function VisitEvent(props: { event: VisitEventDocument }) {
  const isView = (): boolean => props.event.name === "pageview";
  const details = (): string[] => {
    const { order_id, search_term, items, props: properties } = props.event;
    return [
      ...(order_id ? [`${text.keys.order_id} ${order_id}`] : []),
      ...(search_term ? [`${dimensionLabel("event:search_term")}: ${search_term}`] : []),
      ...items,
      ...Object.entries(properties).map(([key, value]) => `${key}: ${value}`),
    ];
  };
  return (
    <li data-status={props.event.status} classList={{ "is-custom": !isView() }}>
      <time datetime={props.event.time}>{props.event.time.slice(11, 19)}</time>
      <div>
        <bdi class="event-name" title={props.event.page}>
          {isView() ? props.event.page : props.event.name}
        </bdi>
        <Show when={props.event.revenue}>{(revenue) => <strong>{formatValue(revenue())}</strong>}</Show>
        <For each={details()}>{(detail) => <bdi class="event-detail">{detail}</bdi>}</For>
        {props.event.status !== "counted" && <small>{text.status[props.event.status]}</small>}
      </div>
    </li>
  );
}
