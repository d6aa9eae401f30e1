// The live view: the pages, sources and countries of the last 30 minutes, and the current visits.

import { type Accessor, For } from "solid-js";
import type { Query } from "../api/types";
import { dimensionLabel, valueLabel } from "../model/dimensions";
import { formatShort } from "../model/format";
import { showsDimension } from "../model/guest_queries";
import { text } from "../text";
import { VisitBrowser } from "../visits/browser";
import { Show } from "./conditional";
import { createReport } from "./report";
import { useClient } from "./session";
import { ValueIcon } from "./value_icon";

const dimensions = ["event:page", "visit:source", "visit:country"];
const rowsMax = 5;

interface LiveProps {
  domain: string;
  refreshTick: Accessor<number>;
}

const recent = (site_id: string): Query => ({ site_id, date_range: "realtime_30m", metrics: ["visitors"] });

export default function Live(props: LiveProps) {
  const client = useClient();
  const total = createReport(() => ({ ...recent(props.domain), metrics: ["visitors", "pageviews"] }), props.refreshTick);
  return (
    <div class="form" data-testid="live">
      <Show when={total.error()}>
        <p class="warning" role="alert">
          {total.error()}
        </p>
      </Show>
      <Show when={total.response()?.results[0]} fallback={<p class="muted">{text.app.loading}</p>}>
        {(row) => (
          <div class="pair">
            <For each={[text.metrics.visitors, text.metrics.pageviews]}>
              {(label, at) => (
                <p class="tile">
                  <span class="tile-label">{label}</span>
                  <span class="tile-value">{formatShort(row().metrics[at()])}</span>
                </p>
              )}
            </For>
          </div>
        )}
      </Show>
      <div class="live-tables">
        <For each={dimensions.filter((dimension) => showsDimension(client.guestScope, dimension))}>
          {(dimension) => <TopValues {...props} dimension={dimension} />}
        </For>
      </div>
      <Show when={client.rights.canRead}>
        <VisitBrowser request={{ site_id: props.domain, date_range: "realtime" }} />
      </Show>
    </div>
  );
}

function TopValues(props: LiveProps & { dimension: string }) {
  const report = createReport(
    () => ({ ...recent(props.domain), dimensions: [props.dimension], pagination: { limit: rowsMax } }),
    props.refreshTick,
  );
  return (
    <Show when={report.response()?.results.length}>
      <table class="live-table">
        <thead>
          <tr>
            <th scope="col">{dimensionLabel(props.dimension)}</th>
            <th scope="col">{text.metrics.visitors}</th>
          </tr>
        </thead>
        <tbody>
          <For each={report.response()?.results}>
            {({ dimensions: [value = ""], metrics }) => (
              <tr>
                <th scope="row">
                  <span>
                    <ValueIcon dimension={props.dimension} value={value} showsFlags />
                    <bdi>{valueLabel(props.dimension, value)}</bdi>
                  </span>
                </th>
                <td>{formatShort(metrics[0])}</td>
              </tr>
            )}
          </For>
        </tbody>
      </table>
    </Show>
  );
}
