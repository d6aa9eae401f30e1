// The bars, the breakdown and the trend of a funnel.

import { Index } from "solid-js";
import type { AnalysisCell, FunnelResult, FunnelRow } from "../../api/generated";
import { dimensionLabel, valueLabel } from "../../model/dimensions";
import { formatDuration, formatShare, formatValue } from "../../model/format";
import { Show } from "../../view/conditional";
import { Explain } from "../../visits/explain";
import { formatRate, formatSpan, inSentence, rate, ratesDiffer } from "../format";
import { Change, Meter, Name, rowsShownMax, type Shown, Table } from "../parts";
import { analysesText } from "../text";
import { type Series, Trend } from "../trend";
import { stepName, weakestStep } from "./steps";
import { funnelsText } from "./text";

type Props = Shown<"funnel">;

const exitsShownMax = 3;

const nameOf = ({ options, result }: Props, step: number): string => stepName(options.steps[step]) ?? result.steps[step]?.label ?? "";

type FunnelCell = Extract<AnalysisCell, { report: "funnel" }>;

const cellOf = ({ options }: Props, step: number, part: Partial<FunnelCell> = {}): FunnelCell => ({
  report: "funnel",
  options,
  step,
  ...part,
});

const countsOf = (result: FunnelResult | null): number[] => result?.steps.map((step) => step.visitors) ?? [];

/** The change in the share of people who get from the step `from` to the step `to`. */
function RateChange(props: { now: number[]; before: number[] | undefined; from: number; to: number }) {
  const pair = (counts: number[] = []): [number, number] => [counts.at(props.to) ?? 0, counts[props.from] ?? 0];
  return (
    <Change
      kind="rate"
      now={rate(...pair(props.now))}
      before={rate(...pair(props.before))}
      isMeaningful={ratesDiffer(pair(props.now), pair(props.before))}
    />
  );
}

export function FunnelBars(props: Props) {
  const counts = (): number[] => countsOf(props.result);
  const weakest = (): number => weakestStep(props.result.steps);
  return (
    <>
      <p class="analysis-summary" role="status">
        <strong>
          {funnelsText.summary(formatValue(counts().at(-1)), formatValue(counts()[0]), formatRate(counts().at(-1), counts()[0]))}
        </strong>
        <Show when={props.result.steps[weakest()]}>
          {(step) => <>{funnelsText.weakest(inSentence(nameOf(props, weakest())), formatShare(step().dropped, step().visitors))}</>}
        </Show>
      </p>
      <ol class="funnel">
        <Index each={props.result.steps}>
          {(step, at) => (
            <li classList={{ "is-weakest": at === weakest() }}>
              <div class="funnel-name">
                <span class="funnel-number" aria-hidden="true">
                  {at + 1}
                </span>
                <Name>{nameOf(props, at)}</Name>
              </div>
              <div
                class="funnel-bar"
                style={{ "--size": `${rate(step().visitors, counts()[0])}%`, "--previous": `${rate(counts()[at - 1], counts()[0])}%` }}
              />
              <div class="funnel-count">
                <strong>
                  <Explain title={inSentence(nameOf(props, at))} cell={cellOf(props, at)}>
                    {formatValue(step().visitors)}
                  </Explain>
                </strong>
                <span>{formatRate(step().visitors, counts()[0])}</span>
                <Show when={at > 0} fallback={<Change now={step().visitors} before={countsOf(props.result.comparison)[0]} />}>
                  <RateChange now={counts()} before={countsOf(props.result.comparison)} from={0} to={at} />
                </Show>
              </div>
              <Show when={step().visitors > 0 && props.result.steps[at + 1]}>
                {(next) => (
                  <>
                    <div class="funnel-time">
                      <Show when={next().median_seconds !== null}>
                        <Explain title={inSentence(nameOf(props, at + 1))} cell={cellOf(props, at + 1)}>
                          {funnelsText.median(formatDuration(next().median_seconds ?? 0))}
                        </Explain>
                      </Show>
                    </div>
                    <DropOuts {...props} at={at} step={step()} />
                  </>
                )}
              </Show>
            </li>
          )}
        </Index>
      </ol>
      <p class="analysis-hint">
        {funnelsText.within}: {props.options.within_seconds ? formatSpan(props.options.within_seconds) : funnelsText.oneVisit}.{" "}
        {props.options.consecutive && funnelsText.consecutive + ". "}
        {funnelsText.medianHint}
      </p>
    </>
  );
}

/** The people who stopped after the step with the index `at`, and where they went. */
function DropOuts(props: Props & { at: number; step: FunnelResult["steps"][number] }) {
  const title = (): string => funnelsText.droppedAfter(inSentence(nameOf(props, props.at)));
  const Exit = (exit: { name: string; visitors: number; part: Partial<FunnelCell> }) => (
    <li>
      {exit.part.went_to && "→"} <Name>{exit.name}</Name>
      <b>
        <Explain title={`${title()}: ${inSentence(exit.name)}`} cell={cellOf(props, props.at, exit.part)}>
          {formatValue(exit.visitors)}
        </Explain>
      </b>
    </li>
  );
  return (
    <div class="funnel-drop">
      <Explain title={title()} cell={cellOf(props, props.at, { dropped: true })}>
        {funnelsText.dropped(formatValue(props.step.dropped), formatShare(props.step.dropped, props.step.visitors))}
      </Explain>
      <ul aria-label={funnelsText.wentTo}>
        <Show when={props.step.left_site > 0}>
          <Exit name={funnelsText.leftSite} visitors={props.step.left_site} part={{ left_site: true }} />
        </Show>
        <Index each={props.step.went_to.slice(0, exitsShownMax)}>
          {(exit) => <Exit name={exit().name} visitors={exit().visitors} part={{ went_to: { kind: exit().kind, name: exit().name } }} />}
        </Index>
      </ul>
      <Show when={props.step.open}>
        {(open) => <span class="funnel-open">{funnelsText.open(formatValue(open()), formatShare(open(), props.step.visitors))}</span>}
      </Show>
    </div>
  );
}

export function FunnelBreakdown(props: Props) {
  const dimension = (): string => props.options.dimension ?? "";
  const head = (
    <>
      <th scope="col">{dimensionLabel(dimension())}</th>
      <th scope="col">{funnelsText.completed}</th>
      <Index each={props.result.steps}>
        {(_, at) => (
          <th scope="col">
            <Name>{nameOf(props, at)}</Name>
          </th>
        )}
      </Index>
    </>
  );
  return (
    <>
      <Table label={funnelsText.breakdown} class="funnel-breakdown" head={head} rowCount={props.result.breakdown.length}>
        <Index each={props.result.breakdown.slice(0, rowsShownMax)}>
          {(row) => {
            const counts = (): number[] => row().visitors;
            const before = () => props.result.comparison?.breakdown.find(({ label }) => label === row().label)?.visitors;
            const name = (): string => valueLabel(dimension(), row().label);
            const explain = (step: number) => ({
              title: `${inSentence(nameOf(props, step))}, ${inSentence(name())}`,
              cell: cellOf(props, step, { value: row().label }),
            });
            return (
              <tr>
                <th scope="row">
                  <Name>{name()}</Name>
                </th>
                <td class="is-total">
                  <Explain {...explain(counts().length - 1)}>{formatRate(counts().at(-1), counts()[0])}</Explain>
                  <RateChange now={counts()} before={before()} from={0} to={-1} />
                </td>
                <Index each={counts()}>
                  {(count, at) => (
                    <td>
                      <Explain {...explain(at)}>{formatValue(count())}</Explain>
                      <Show when={at > 0}>
                        <Meter percent={rate(count(), counts()[at - 1])} />
                        <small>{formatShare(count(), counts()[at - 1] ?? 0)}</small>
                        <RateChange now={counts()} before={before()} from={at - 1} to={at} />
                      </Show>
                    </td>
                  )}
                </Index>
              </tr>
            );
          }}
        </Index>
      </Table>
      <p class="analysis-hint">{funnelsText.breakdownHint}</p>
    </>
  );
}

export function FunnelTrend(props: Props) {
  const rates = (trend: FunnelRow[]) => trend.map(({ visitors }) => rate(visitors.at(-1), visitors[0]));
  const series = (): Series[] => {
    const { trend, comparison } = props.result;
    const current: Series = {
      name: funnelsText.completed,
      colour: 0,
      values: rates(trend),
      explain: (bucket) => ({ cell: cellOf(props, props.result.steps.length - 1, { bucket }) }),
    };
    return comparison ? [current, { name: analysesText.comparisonPeriod, colour: "before", values: rates(comparison.trend) }] : [current];
  };
  return (
    <Trend
      name={funnelsText.completed}
      kind="rate"
      meta={props.result.meta}
      labels={props.result.trend.map(({ label }) => label)}
      interval={props.options.interval ?? "day"}
      series={series()}
    />
  );
}
