// The visits page: recent visits, buyers, current visits, and the look-up of one person.

import { createMemo, createSignal, createUniqueId, For } from "solid-js";
import type { VisitsRequest } from "../api/generated";
import { Show } from "../view/conditional";
import type { ReportProps } from "../view/dashboard_state";
import { Icon } from "../view/icon";
import { purchaseFilter } from "../view/query_context";
import { Tabs } from "../view/tabs";
import { Timeline, VisitBrowser } from "./browser";
import { visitsText as text } from "./text";

type Mode = keyof typeof text.modes;
type Lookup = { key: keyof typeof text.keys; id: string };

const idLengthMax = 256;

export default function Visits(props: ReportProps) {
  const { context, features, orders } = props.state;
  const id = createUniqueId();
  const [mode, setMode] = createSignal<Mode>("recent");
  // A person's ID stays out of the URL, and so out of the browser's history and of copied links.
  const [lookup, setLookup] = createSignal<Lookup | null>(null);
  const modes = createMemo((): Mode[] => (features().hasSales ? ["recent", "buyers", "live"] : ["recent", "live"]));
  const build = (): VisitsRequest => {
    const { site_id, date_range, filters, visitFilters } = context();
    if (mode() !== "buyers") return { site_id, date_range: mode() === "live" ? "realtime" : date_range, filters };
    if (orders.exist()) return { site_id, date_range, filters: visitFilters, metric: "orders" };
    return { site_id, date_range, filters: [...visitFilters, ["has_done", purchaseFilter]], metric: "total_revenue" };
  };
  const request = createMemo(build, undefined, { equals: (a, b) => JSON.stringify(a) === JSON.stringify(b) });
  return (
    <section class="card visits-page" aria-label={text.title}>
      <header class="panel-head">
        <Tabs
          class="tabs"
          label={text.title}
          controls={id}
          selected={lookup() ? "" : mode()}
          onSelect={(mode) => {
            setMode(mode as Mode);
            setLookup(null);
          }}
          items={modes().map((mode) => ({ id: mode, label: text.modes[mode] }))}
        />
        <LookupForm initial={features().hasSales ? "order_id" : "user_id"} onLookup={setLookup} />
      </header>
      <div id={id} role="tabpanel" class="visit-browser">
        <Show
          when={lookup()}
          keyed
          fallback={
            <Show when={request()} keyed>
              {(request) => <VisitBrowser request={request} />}
            </Show>
          }
        >
          {({ key, id }) => (
            <Timeline domain={props.site.domain} title={`${text.keys[key]} ${id}`} of={{ [key]: id }} onClose={() => setLookup(null)} />
          )}
        </Show>
      </div>
    </section>
  );
}

function LookupForm(props: { initial: Lookup["key"]; onLookup: (lookup: Lookup) => void }) {
  const [chosen, setKey] = createSignal<Lookup["key"]>();
  // The default changes once the site is known to have sales.
  const key = (): Lookup["key"] => chosen() ?? props.initial;
  let input!: HTMLInputElement;
  return (
    <form
      class="visit-lookup"
      onSubmit={(event) => {
        event.preventDefault();
        if (input.value.trim()) props.onLookup({ key: key(), id: input.value.trim() });
      }}
    >
      <select aria-label={text.lookUpBy} onChange={(event) => setKey(event.currentTarget.value as Lookup["key"])}>
        <For each={Object.entries(text.keys)}>
          {([value, label]) => (
            <option value={value} selected={value === key()}>
              {label}
            </option>
          )}
        </For>
      </select>
      <input
        ref={input}
        required
        maxLength={idLengthMax}
        aria-label={text.ids[key()]}
        placeholder={text.ids[key()]}
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
      />
      <button type="submit" aria-label={text.lookUp} title={text.lookUp}>
        <Icon name="search" />
      </button>
    </form>
  );
}
