// The first report page: the headline metrics, the chart and the panels.

import { lazyPage } from "../app/lazy";
import { days } from "../model/format";
import { metricsOf } from "../model/metrics";
import { text } from "../text";
import { Show } from "./conditional";
import type { ReportProps } from "./dashboard_state";
import { Overview } from "./overview";
import { Panels } from "./panels";

const SalesNotices = lazyPage(() => import("../reports/sales_notices"));

export function OverviewPage(props: ReportProps) {
  const { state } = props;
  const isFiltered = (): boolean => props.view.filters.length > 0;
  return (
    <>
      <Overview {...props} metrics={metricsOf(state.features())} totals={state.totals()}>
        <Show when={state.isEmpty()}>
          <div class="empty" data-testid="empty">
            <p>{state.hidesSmallTotals() ? text.guests.tooFew : isFiltered() ? text.report.emptyFiltered : text.report.empty}</p>
            <Show when={props.view.period && !isFiltered() && state.lastRange()}>
              {(found) => (
                <button type="button" onClick={() => props.onView({ period: { name: "custom", ...found() }, interval: null })}>
                  {text.report.showRecent(days(found()))}
                </button>
              )}
            </Show>
          </div>
        </Show>
      </Overview>
      <div class="report-notices">
        <Show when={state.features().basis}>
          <SalesNotices {...props} />
        </Show>
      </div>
      <Panels {...state.panelProps} site={state.profile()} onGoal={state.addGoal} />
    </>
  );
}
