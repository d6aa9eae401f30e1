// The retention page: how many new visitors or buyers return, by cohort and by a dimension.

import type { CohortRow } from "../../api/generated";
import { Notice } from "../../kit/layout";
import { formatValue } from "../../model/format";
import { SetupLink } from "../../reports/parts";
import { text } from "../../text";
import { Show } from "../../view/conditional";
import type { ReportProps } from "../../view/dashboard_state";
import { useClient } from "../../view/session";
import { Choice, DimensionChoice, datesOf } from "../controls";
import { rate } from "../format";
import { choiceOption, dimensionOption, setOptions } from "../options";
import { Card, Change, Result, rowsMax, type Shown } from "../parts";
import { createAnalysis } from "../request";
import { analysesText } from "../text";
import { cohortIntervals, returnRate } from "./cohorts";
import { HeatMap } from "./heat_map";
import { retentionText } from "./text";
import "./retention.css";

const allBases = ["first_visit", "first_order"] as const;

export default function RetentionPage(props: ReportProps) {
  const { guestScope } = useClient();
  const bases = allBases.filter((basis) => basis === "first_visit" || !guestScope?.hide_sales);
  const basis = () => choiceOption("cohort", bases) ?? (props.state.features().hasSales ? "first_order" : "first_visit");
  const intervals = () => cohortIntervals(datesOf(props.state));
  const interval = () => choiceOption("every", intervals().allowed) ?? intervals().preferred;
  const dimension = (): string => dimensionOption("visit:first_source");
  const cohorts = createAnalysis("retention", props.state, () => ({
    cohort: basis(),
    interval: interval(),
    ...(!guestScope && { dimension: dimension(), limit: rowsMax }),
  }));
  const controls = (
    <>
      <Choice
        label={retentionText.basis}
        value={basis()}
        values={bases}
        name={(name) => retentionText.bases[name]}
        onChange={(cohort) => setOptions({ cohort })}
      />
      <Choice
        label={text.period.interval}
        value={interval()}
        values={intervals().allowed}
        name={(name) => text.period.intervals[name]}
        onChange={(every) => setOptions({ every })}
      />
    </>
  );
  return (
    <>
      <Card title={retentionText.titles[basis()]} controls={controls} download={cohorts.download}>
        <Result page={props} of={cohorts}>
          {(shown) => (
            <>
              <Show
                when={shown.result.total.people > 0}
                fallback={
                  <p class="note muted">{guestScope ? text.guests.tooFew : retentionText.empty[shown.options.cohort ?? basis()]}</p>
                }
              >
                <Summary {...shown} />
                <HeatMap {...shown} />
                <p class="analysis-hint">
                  {retentionText.hints[shown.options.cohort ?? basis()]} {retentionText.incomplete}
                </p>
              </Show>
              <Show when={shown.result.unidentified > 0}>
                <Notice action={<SetupLink domain={props.site.domain} />}>
                  {retentionText.unidentified(formatValue(shown.result.unidentified))} {analysesText.identify}
                </Notice>
              </Show>
            </>
          )}
        </Result>
      </Card>
      <Show when={!guestScope && cohorts.response()?.total.people}>
        <Card title={retentionText.breakdown} controls={<DimensionChoice value={dimension()} />}>
          <Result page={props} of={cohorts}>
            {(shown) => <HeatMap {...shown} isBreakdown />}
          </Result>
        </Card>
      </Show>
    </>
  );
}

function Summary(props: Shown<"retention">) {
  const isOfBuyers = (): boolean => props.options.cohort === "first_order";
  const share = (row: CohortRow | undefined) => (isOfBuyers() ? rate(row?.repeat_customers, row?.customers) : returnRate(row, 1));
  const sentence = (): string => {
    const { total } = props.result;
    const percent = formatValue(share(total), "rate");
    if (isOfBuyers()) return retentionText.buyers(percent, formatValue(total.repeat_customers), formatValue(total.customers));
    return share(total) === null
      ? retentionText.tooShort
      : retentionText.visitors(percent, retentionText.following[props.options.interval ?? "week"]);
  };
  return (
    <p class="analysis-summary" role="status">
      <strong>
        {sentence()}
        <Change kind="rate" now={share(props.result.total)} before={share(props.result.comparison?.total)} />
      </strong>
      {props.result.total.revenue.length > 0 && retentionText.spent(formatValue(props.result.total.revenue_per_customer))}
    </p>
  );
}
