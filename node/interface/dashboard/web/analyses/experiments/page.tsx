// The A/B tests page: each variant's conversion rate with its confidence interval.

import { createMemo, Index } from "solid-js";
import type { ExperimentVariant, RateInterval } from "../../api/generated";
import { axisSteps } from "../../model/axis";
import { formatChange, formatShort, formatValue } from "../../model/format";
import { text } from "../../text";
import { Show } from "../../view/conditional";
import type { ReportProps } from "../../view/dashboard_state";
import { Prose } from "../../view/prose";
import { Explain, type ExplainOptions } from "../../visits/explain";
import { Choice, createConversion } from "../controls";
import { axisTicks, formatRate, inSentence, rate } from "../format";
import { option, setOptions } from "../options";
import { Card, Name, Result, type Shown } from "../parts";
import { createAnalysis } from "../request";
import { analysesText } from "../text";
import { experimentsText } from "./text";
import { guessProperty, outcomeOf, verdictOf } from "./verdict";
import "./experiments.css";

export default function ExperimentsPage(props: ReportProps) {
  const conversion = createConversion(props);
  const keys = (): string[] => props.state.profile().propertyKeys;
  const property = (): string => option("property") ?? guessProperty(keys()) ?? "";
  const experiment = createAnalysis("experiment", props.state, () =>
    property() ? { property: property(), control: option("control"), ...conversion.options() } : null,
  );
  const variants = (): string[] => experiment.response()?.variants.map(({ label }) => label) ?? [];
  const controls = (
    <>
      <Choice
        label={text.filter.property}
        value={property()}
        values={keys()}
        name={(key) => key || experimentsText.choose}
        onChange={(property) => setOptions({ property, control: null })}
      />
      <conversion.Choice />
      <Show when={variants().length > 1}>
        <Choice
          label={experimentsText.control}
          value={option("control") ?? variants()[0] ?? ""}
          values={variants().toSorted()}
          name={String}
          onChange={(control) => setOptions({ control })}
        />
      </Show>
    </>
  );
  return (
    <Card title={experimentsText.title} controls={controls} download={property() ? experiment.download : undefined}>
      <Show
        when={property()}
        fallback={
          <p class="note muted">
            <Prose text={experimentsText.intro} />
          </p>
        }
      >
        <Result page={props} of={experiment} empty={({ variants }) => variants.length === 0 && experimentsText.empty}>
          {Variants}
        </Result>
      </Show>
    </Card>
  );
}

const formatRange = ({ low, high }: RateInterval, format: typeof formatChange): string =>
  experimentsText.range(format(low, "rate"), format(high, "rate"));

function Variants(props: Shown<"experiment">) {
  const verdict = createMemo(() => verdictOf(props.result.variants));
  const ticks = createMemo(() =>
    axisTicks(
      props.result.variants.map((variant) => variant.rate.high),
      axisSteps("rate"),
    ),
  );
  const position = (value: number | undefined): string => `${rate(value, ticks().at(-1))}%`;
  const explain = ({ label }: ExperimentVariant, converted: boolean): ExplainOptions => ({
    title: `${inSentence(label)}, ${converted ? text.metrics.converted : analysesText.people}`,
    cell: { report: "experiment", options: props.options, value: label, converted },
  });
  return (
    <>
      <p class="analysis-summary" role="status">
        <strong>{verdict()[0]}</strong>
        {verdict()[1]}
      </p>
      <ul class="variants" style={{ "--control": position(props.result.variants[0]?.rate.value) }}>
        <Index each={props.result.variants}>
          {(variant) => (
            <li data-outcome={outcomeOf(variant())}>
              <div>
                <h3>
                  <Name>{variant().label}</Name>
                  <span>{experimentsText.outcomes[outcomeOf(variant())]}</span>
                </h3>
                <p>
                  <Explain {...explain(variant(), true)}>{experimentsText.converted(formatValue(variant().conversions))}</Explain>{" "}
                  <Explain {...explain(variant(), false)}>{experimentsText.of(formatValue(variant().visitors))}</Explain>
                  {variant().revenue.length > 0 && ` · ${formatShort(variant().revenue)}`}
                </p>
                <Show when={variant().difference}>
                  {(difference) => (
                    <p class="muted">
                      {experimentsText.difference(formatChange(difference().value, "rate"), formatRange(difference(), formatChange))}
                    </p>
                  )}
                </Show>
                <Show when={props.result.comparison?.variants.find(({ label }) => label === variant().label)}>
                  {(before) => <p class="muted">{analysesText.earlier(formatRate(before().conversions, before().visitors))}</p>}
                </Show>
              </div>
              <p class="variant-rate">
                <strong>{formatRate(variant().conversions, variant().visitors)}</strong>{" "}
                <span class="muted">{formatRange(variant().rate, formatValue)}</span>
              </p>
              <div
                class="variant-interval"
                style={{
                  "--low": position(variant().rate.low),
                  "--value": position(variant().rate.value),
                  "--high": position(variant().rate.high),
                }}
              />
            </li>
          )}
        </Index>
        <li aria-hidden="true">
          <div class="variant-axis">
            <Index each={ticks()}>{(tick) => <span>{formatValue(tick(), "rate")}</span>}</Index>
          </div>
        </li>
      </ul>
      <p class="analysis-hint">
        {experimentsText.hint} {props.result.mixed_visitors > 0 && experimentsText.mixed(formatValue(props.result.mixed_visitors))}
      </p>
    </>
  );
}
