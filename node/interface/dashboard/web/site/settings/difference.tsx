// Shows which numbers differ between two versions of a site's history.

import { createMemo, createSignal, For } from "solid-js";
import { sitePath } from "../../api/client";
import type { DiffDocument } from "../../api/generated";
import { Select } from "../../kit/fields";
import { Card, Name, Notice } from "../../kit/layout";
import { createLoad, Loaded } from "../../kit/load";
import { changesOf } from "../../model/difference";
import { dimensionLabel, valueLabel } from "../../model/dimensions";
import { bucket, formatValue } from "../../model/format";
import { kindOf } from "../../model/metrics";
import { appText } from "../../text/app";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { reprocessingText, differenceText as text } from "./text/history";

const rowsPerPage = 50;
const groupings = [
  { value: "", label: text.totals },
  { value: "time:month", label: text.month },
  ...["event:page", "visit:channel", "visit:source", "visit:country", "visit:browser", "event:goal"].map((value) => ({
    value,
    label: dimensionLabel(value),
  })),
];
const ranges = (["all", "12mo", "28d"] as const).map((value) => ({ value, label: text.ranges[value] }));

/** The difference is loaded again when `serving`, the number of the version that reports use, changes. */
export function Difference(props: { domain: string; serving: number }) {
  const client = useClient();
  const [by, setBy] = createSignal("");
  const [range, setRange] = createSignal<(typeof ranges)[number]["value"]>("all");
  const [limit, setLimit] = createSignal(rowsPerPage);
  const subject = createMemo(() => [props.domain, props.serving] as const, undefined, { equals: (a, b) => String(a) === String(b) });
  const diff = createLoad((signal) =>
    client.request<DiffDocument>("GET", `${sitePath(subject()[0])}/reprocess/diff`, { query: { by: by(), range: range() }, signal }),
  );
  const changes = createMemo(() => changesOf(diff.value()));
  const label = (dimension: string, value: string): string =>
    dimension === "time:month" ? bucket(value, "month") : valueLabel(dimension, value);
  return (
    <Card title={text.title} hint={text.hint}>
      <div class="field-grid">
        <Select label={text.by} value={by()} options={groupings} onChange={setBy} />
        <Select label={text.range} value={range()} options={ranges} onChange={setRange} />
      </div>
      <Loaded load={diff}>
        {(loaded) => (
          <div class="fields" classList={{ "is-loading": diff.isLoading() }}>
            <Show when={changes().length > 0} fallback={<p class="placeholder">{text.none}</p>}>
              <table class="data-table">
                <thead>
                  <tr>
                    <th scope="col">{text.metric}</th>
                    <For each={[loaded().before, loaded().after]}>
                      {(generation) => (
                        <th scope="col" class="number">
                          {reprocessingText.version(generation + 1, "")}
                        </th>
                      )}
                    </For>
                  </tr>
                </thead>
                <tbody>
                  <For each={changes().slice(0, limit())}>
                    {({ value, metric, before, after }) => (
                      <tr>
                        <th scope="row">
                          <Show when={loaded().dimensions[0]}>
                            {(dimension) => (
                              <>
                                <Name>{label(dimension(), value)}</Name>
                                {" · "}
                              </>
                            )}
                          </Show>
                          <span classList={{ muted: loaded().dimensions.length > 0 }}>{text.metrics[metric]}</span>
                        </th>
                        <td class="number">{formatValue(before, kindOf(metric))}</td>
                        <td class="number">{formatValue(after, kindOf(metric))}</td>
                      </tr>
                    )}
                  </For>
                </tbody>
              </table>
            </Show>
            <Show when={changes().length > limit()}>
              <div class="paged-more">
                <button type="button" onClick={() => setLimit(limit() + rowsPerPage)}>
                  {appText.showMore}
                </button>
              </div>
            </Show>
            <Show when={loaded().drops_not_kept}>{(count) => <Notice tone="warning">{text.notKept(formatValue(count()))}</Notice>}</Show>
          </div>
        )}
      </Loaded>
    </Card>
  );
}
