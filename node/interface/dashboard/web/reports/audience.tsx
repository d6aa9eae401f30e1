// The audience page: users, new and returning visitors, and their regions and cities.

import { createMemo } from "solid-js";
import { Notice } from "../kit/layout";
import { Failure } from "../kit/load";
import { unknownHistory } from "../model/dimensions";
import { formatShare } from "../model/format";
import { type MetricScope, metricsInScope } from "../model/metrics";
import { knownValuesTab, type Tab } from "../model/panels";
import { numberOf } from "../model/values";
import { text as common } from "../text";
import { Show } from "../view/conditional";
import type { ReportProps } from "../view/dashboard_state";
import { Overview } from "../view/overview";
import { Panel } from "../view/panel";
import { Prose } from "../view/prose";
import { totalQuery } from "../view/query_context";
import { createReport } from "../view/report";
import { SetupLink, UnlessExpired } from "./parts";
import { reportsText } from "./text";

const text = reportsText.audience;

const historyTabs: Tab[] = ["visit:visitor_type", "visit:number"].map((dimension) => ({ dimension, extraColumn: "visits" }));
const firstSourceTabs: Tab[] = [{ dimension: "visit:first_source", extraColumn: "visits" }];
const placeTabs = ["visit:region", "visit:city"].map(knownValuesTab);

export default function Audience(props: ReportProps) {
  const { context, refresh, panelProps, total } = props.state;
  const types = createReport(() => {
    const { site_id, date_range, filters } = context();
    return { site_id, date_range, filters, metrics: ["visits"], dimensions: ["visit:visitor_type"] };
  }, refresh.refreshTick);
  const visitsOf = (type: string): number => numberOf(types.response()?.results.find((row) => row.dimensions[0] === type)?.metrics[0]) ?? 0;
  const [known, unknown] = [() => visitsOf("new") + visitsOf("returning"), () => visitsOf(unknownHistory)];
  // Without lasting ids, a count of zero returning visitors would be false.
  const hasHistory = createMemo(() => known() > 0);
  const totalOf = (scope: MetricScope) =>
    createReport(() => (scope === "users" || hasHistory() ? totalQuery(context(), scope) : null), refresh.refreshTick);
  const [users, firstTime, returning] = [totalOf("users"), totalOf("new"), totalOf("returning")];
  const metrics = () =>
    ((hasHistory() ? ["users", "all", "new", "returning"] : ["users", "all"]) as MetricScope[]).map((scope) => metricsInScope(scope)[0]!);
  const error = (): string | null => types.error() ?? users.error() ?? firstTime.error() ?? returning.error();
  return (
    <UnlessExpired {...props} error={error()}>
      <Show when={!error()} fallback={<Failure message={error() ?? ""} onRetry={refresh.now} />}>
        <Show when={types.response()} fallback={<div class="card overview is-loading is-placeholder" />}>
          <Overview
            {...props}
            metrics={metrics()}
            totals={{ all: total.response(), users: users.response(), new: firstTime.response(), returning: returning.response() }}
          />
          <div class="report-notices">
            <Show when={unknown() > 0}>
              <Notice action={!hasHistory() && <SetupLink domain={props.site.domain} />}>
                <Prose text={hasHistory() ? text.partlyUnknown(formatShare(unknown(), known() + unknown())) : text.unknown} />
              </Notice>
            </Show>
          </div>
          <div class="panels">
            <Show when={hasHistory()}>
              <Panel {...panelProps} name="history" label={text.history} tabs={historyTabs} hint={text.historyHint} />
              <Panel
                {...panelProps}
                name="first-source"
                label={common.dimensions["visit:first_source"]}
                tabs={firstSourceTabs}
                hint={text.firstSourceHint}
              />
            </Show>
            <Panel
              {...panelProps}
              name="regions"
              label={text.places}
              tabs={placeTabs}
              isWide
              whenEmpty={() => <p class="note muted">{common.panels.noCities}</p>}
            />
          </div>
        </Show>
      </Show>
    </UnlessExpired>
  );
}
