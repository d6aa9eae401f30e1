// The countries panel. The map has its own query, because it shows all countries and not only the top rows.

import { createMemo, createSignal, lazy, onCleanup, Suspense } from "solid-js";
import { formatShort } from "../model/format";
import { mainAmount } from "../model/money";
import { type Column, countsMatchingEvents, panels } from "../model/panels";
import { numberOf } from "../model/values";
import { text } from "../text";
import { Show } from "./conditional";
import { isPhone, Panel } from "./panel";
import { filtersOf, type PanelProps } from "./query_context";
import { createReport } from "./report";

/** The map is loaded lazily, because its outlines are half the size of the rest of the page. */
const WorldMap = lazy(() => import("./world_map"));
const countriesMax = 300;
const country = "visit:country";

export function CountriesPanel(props: PanelProps) {
  // The map and the flags are downloaded only when the card is about to be visible.
  const [isNear, setNear] = createSignal(false);
  const observer = new IntersectionObserver((entries) => entries.some((entry) => entry.isIntersecting) && setNear(true), {
    rootMargin: "200px",
  });
  onCleanup(() => observer.disconnect());
  return (
    <Panel
      {...props}
      name="places"
      tabs={panels.places}
      isWide
      ref={(card) => observer.observe(card)}
      whenEmpty={(dimension) =>
        (dimension === "visit:region" || dimension === "visit:city") && <p class="note muted">{text.panels.noCities}</p>
      }
      showsFlags={isNear()}
      renderVisual={(dimension, column) =>
        dimension === country && isNear() && !isPhone ? <Countries {...props} column={column} /> : null
      }
    />
  );
}

function Countries(props: PanelProps & { column: Column }) {
  const report = createReport(() => {
    if (!props.isReady()) return null;
    const { site_id, date_range } = props.context;
    const all = filtersOf(props.context, props.column.scope === "goal" ? "goal" : "all", countsMatchingEvents(country, props.features));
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
      value: numberOf(mainAmount(row.metrics[0], props.currency) ?? row.metrics[0]) ?? 0,
      text: formatShort(row.metrics[0], props.column.kind),
    })),
  );
  return (
    <Show when={values().some(({ code }) => /^[A-Z]{2}$/.test(code))}>
      <Suspense fallback={<div class="map" />}>
        <WorldMap label={text.panels.map} values={values()} onPick={(code) => props.onPick(country, code)} />
      </Suspense>
    </Show>
  );
}
