// The countries panel. The map has its own query, because it shows all countries and not only the top rows.

import { createMemo, lazy, Suspense } from "solid-js";
import { formatShort } from "../model/format";
import { type Column, countsMatchingEvents, panels } from "../model/panels";
import { numberOf } from "../model/values";
import { text } from "../text";
import { filtersOf, Panel, type PanelProps } from "./panel";
import { createReport } from "./report";

/** The map is loaded lazily, because its outlines are half the size of the rest of the page. */
const WorldMap = lazy(() => import("./world_map"));
const countriesMax = 300;
const country = "visit:country";

export function CountriesPanel(props: PanelProps) {
  return (
    <Panel
      {...props}
      name="places"
      tabs={panels.places}
      renderVisual={(dimension, column) => (dimension === country ? <Countries {...props} column={column} /> : null)}
    />
  );
}

function Countries(props: PanelProps & { column: Column }) {
  const report = createReport(() => {
    const { site_id, date_range } = props.context;
    const all = filtersOf(props.context, props.column.scope, countsMatchingEvents(country, props.features));
    return {
      site_id,
      date_range,
      ...(all.length > 0 && { filters: all }),
      dimensions: [country],
      metrics: [props.column.apiName],
      pagination: { limit: countriesMax },
    };
  }, props.refreshTick);
  const values = createMemo(() =>
    (report.response()?.results ?? []).map((row) => ({
      code: row.dimensions[0] ?? "",
      value: numberOf(row.metrics[0]) ?? 0,
      text: formatShort(row.metrics[0], props.column.kind),
    })),
  );
  return (
    <Suspense fallback={<div class="map" />}>
      <WorldMap label={text.panels.map} values={values()} onPick={(code) => props.onPick(country, code)} />
    </Suspense>
  );
}
