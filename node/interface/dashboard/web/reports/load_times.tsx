// The slowest pages of a site that sends load times as a property of its own event.

import { createMemo, createSignal, type JSX } from "solid-js";
import { rowsMax } from "../model/csv";
import { type EventProperty, loadTimes } from "../model/custom_events";
import { type ColumnName, columns, type ListRow } from "../model/panels";
import { numberOf } from "../model/values";
import { Show } from "../view/conditional";
import { List } from "../view/list";
import type { PanelProps } from "../view/query_context";
import { createReport } from "../view/report";
import { reportsText } from "./text";

const text = reportsText.content;
const pagesMax = 10;
const shownColumns = [columns.events, { ...columns.lcp, label: text.vitals.lcp }];

export function LoadTimes(props: PanelProps & { source: EventProperty | null; fallback: JSX.Element }) {
  const [sorted, setSorted] = createSignal<ColumnName>("lcp");
  const report = createReport(() => {
    const { site_id, date_range, visitFilters } = props.context;
    if (!props.source) return null;
    const [filters, dimensions] = [
      [...visitFilters, props.source.filter],
      ["event:page", props.source.dimension],
    ];
    return { site_id, date_range, filters, dimensions, metrics: ["events"], pagination: { limit: rowsMax } };
  }, props.refreshTick);
  const results = () => report.response()?.results ?? [];
  const size = (row: ListRow): number => numberOf(row.cells[sorted()]) ?? 0;
  const rows = createMemo(() => loadTimes(results()).toSorted((a, b) => size(b) - size(a)));
  return (
    <Show when={rows().length > 0 && !report.error()} fallback={props.fallback}>
      <section
        class="card panel is-speed"
        classList={{ "is-loading": report.isLoading() }}
        aria-label={text.names.speed}
        data-testid="panel-speed"
      >
        <Show when={results().length < rowsMax} fallback={<p class="note muted">{text.tooManyTimes}</p>}>
          <div class="panel-body">
            <List
              {...props}
              dimension="event:page"
              columns={shownColumns}
              rows={rows().slice(0, pagesMax)}
              sorted={columns[sorted()]}
              onSort={setSorted}
              isCompared={false}
              hasRevenue={false}
              isEstimate={() => false}
              showsFlags={false}
              selectionOf={() => ({ baseFilters: report.request()?.filters, metric: "events" })}
            />
          </div>
        </Show>
        <p class="panel-hint muted">{text.customTimes}</p>
      </section>
    </Show>
  );
}
