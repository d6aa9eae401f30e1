// The attribution page: conversions and revenue under four models, side by side.

import { createMemo, For, Index } from "solid-js";
import type { AttributionCredit } from "../../api/generated";
import { dimensionLabel, valueLabel } from "../../model/dimensions";
import { formatShare, formatShort, formatValue } from "../../model/format";
import { formatColumnAmount, mainAmount, showsCents } from "../../model/money";
import { numberOf } from "../../model/values";
import { text } from "../../text";
import { Show } from "../../view/conditional";
import type { ReportProps } from "../../view/dashboard_state";
import { Explain } from "../../visits/explain";
import { Choice, createConversion, DimensionChoice } from "../controls";
import { formatSpan, inSentence, rate } from "../format";
import { choiceOption, dimensionOption, setOptions } from "../options";
import { Card, Change, Meter, Name, Result, rowsMax, rowsShownMax, type Shown, Table } from "../parts";
import { createAnalysis } from "../request";
import { analysesText } from "../text";
import { attributionText } from "./text";
import "./attribution.css";

const models = ["first_touch", "last_touch", "last_non_direct", "linear"] as const;
const lookbackDays = [1, 7, 14, 30, 60, 90, 180, 365];

export default function AttributionPage(props: ReportProps) {
  const conversion = createConversion(props);
  const dimension = (): string => dimensionOption("visit:source");
  const lookback = (): number => choiceOption("lookback", lookbackDays) ?? 30;
  const attribution = createAnalysis("attribution", props.state, () => ({
    ...conversion.options(),
    dimension: dimension(),
    lookback_days: lookback(),
    limit: rowsMax,
  }));
  const revenue = () => attribution.response()?.total.revenue ?? [];
  const currency = () => mainAmount(revenue(), props.view.currency ?? props.state.currency())?.currency;
  const controls = (
    <>
      <conversion.Choice />
      <DimensionChoice value={dimension()} />
      <Choice
        label={attributionText.lookback}
        value={lookback()}
        values={lookbackDays}
        name={(days) => formatSpan(days * 86_400)}
        onChange={(lookback) => setOptions({ lookback })}
      />
      <Show when={revenue().length > 1}>
        <Choice
          label={text.metrics.currency}
          value={currency() ?? ""}
          values={revenue().map(({ currency }) => currency)}
          name={String}
          onChange={(currency) => props.onView({ currency })}
        />
      </Show>
    </>
  );
  return (
    <Card title={attributionText.title} controls={controls} download={attribution.download}>
      <Result page={props} of={attribution} empty={({ total }) => total.conversions === 0 && attributionText.empty}>
        {(shown) => <Credits {...shown} currency={currency()} />}
      </Result>
    </Card>
  );
}

/** The bars show revenue in `currency`, or conversions if there is no revenue. */
function Credits(props: Shown<"attribution"> & { currency: string | undefined }) {
  const dimension = (): string => props.options.dimension ?? "";
  const size = (credit: AttributionCredit | undefined): number =>
    (props.currency ? numberOf(credit?.revenue, props.currency) : credit?.conversions) ?? 0;
  const rows = createMemo(() => props.result.rows.toSorted((a, b) => size(b.linear) - size(a.linear)).slice(0, rowsShownMax));
  const largest = createMemo(() => Math.max(...rows().flatMap((row) => models.map((model) => size(row[model])))));
  const format = (value: number): string =>
    props.currency
      ? formatColumnAmount({ value, currency: props.currency }, showsCents([props.result.total.revenue], props.currency))
      : formatValue(value);
  const head = (
    <>
      <th scope="col">{dimensionLabel(dimension())}</th>
      <For each={models}>
        {(model) => (
          <th scope="col">
            <strong>{attributionText.models[model]}</strong> {attributionText.hints[model]}
          </th>
        )}
      </For>
    </>
  );
  return (
    <>
      <p class="analysis-summary" role="status">
        <strong>
          {attributionText.total(formatValue(props.result.total.conversions))}{" "}
          {props.currency && attributionText.worth(formatShort(props.result.total.revenue))}
        </strong>
        {props.result.multi_touch_conversions > 0
          ? attributionText.multiTouch(formatShare(props.result.multi_touch_conversions, props.result.total.conversions))
          : `${attributionText.singleTouch} ${analysesText.identify}`}
      </p>
      <Table label={text.app.nav.attribution} class="credits" head={head} rowCount={props.result.rows.length}>
        <Index each={rows()}>
          {(row) => {
            const name = (): string => valueLabel(dimension(), row().label);
            const before = () => props.result.comparison?.rows.find(({ label }) => label === row().label);
            return (
              <tr>
                <th scope="row">
                  <Name>{name()}</Name>
                </th>
                <For each={models}>
                  {(model, at) => (
                    <td data-series={at()}>
                      <strong>
                        <Explain
                          title={`${inSentence(name())}, ${attributionText.models[model]}`}
                          cell={{ report: "attribution", options: props.options, model, value: row().label }}
                        >
                          {format(size(row()[model]))}
                        </Explain>
                      </strong>
                      <Change now={size(row()[model])} before={size(before()?.[model])} />
                      <Show when={props.currency}>
                        <small class="credit-count muted">{attributionText.count(formatValue(row()[model].conversions))}</small>
                      </Show>
                      <Meter percent={rate(size(row()[model]), largest())} />
                    </td>
                  )}
                </For>
              </tr>
            );
          }}
        </Index>
      </Table>
      <Show when={props.currency}>{(currency) => <p class="analysis-hint">{attributionText.revenueHint(currency())}</p>}</Show>
    </>
  );
}
