// A waterfall from the earlier value to the later one, with a step for each cause.

import { createMemo, For, type JSX } from "solid-js";
import type { ChangeCause, ChangesRequest, ChangesResult } from "../api/generated";
import { fileName } from "../model/csv";
import type { Range } from "../model/dates";
import { type Filter, filterForRow } from "../model/filters";
import { days, formatChange, formatExpected } from "../model/format";
import { formatColumnAmount, showsCents } from "../model/money";
import { text as common } from "../text";
import { Show } from "../view/conditional";
import { DownloadButton, saveCsv } from "../view/download";
import { useClient } from "../view/session";
import { evidenceOf, type Subject, segmentName } from "./sentence";
import { changesText as text } from "./text";
import { type Bar, waterfall } from "./waterfall";
import "./changes.css";

interface DetailsProps {
  request: ChangesRequest;
  result: ChangesResult;
  subject: Subject;
  periods: [before: Range | null, after: Range | null];
  isHigherBetter: boolean;
  onFilter: (filters: Filter[]) => void;
}

const format = (value: number | null | undefined, { kind, currency }: Subject): string => formatExpected(value ?? 0, kind, currency);

export default function Details(props: DetailsProps) {
  const client = useClient();
  const hasCauses = (): boolean => props.result.causes.length > 0;
  // Without causes, the two steps are volume and rate.
  const bars = createMemo(() => {
    const { total, causes, volume_effect } = props.result;
    return waterfall(total.value.before ?? 0, hasCauses() ? causes.map(({ effect }) => effect) : [volume_effect], total.value.after ?? 0);
  });
  // All amounts have the same precision.
  const amount = (value: number): string => {
    const { currency } = props.subject;
    return currency
      ? formatColumnAmount(
          { value, currency },
          showsCents(
            bars().map(({ value }) => ({ value, currency })),
            currency,
          ),
        )
      : format(value, props.subject);
  };
  const signed = (value: number): string => {
    if (props.subject.kind === "percent" || props.subject.kind === "rate") return formatChange(value, "rate");
    const size = amount(Math.abs(value));
    return (/[1-9]/.test(size) ? (value > 0 ? "+" : "−") : "") + size;
  };
  const Step = (step: { bar: Bar | undefined; isTotal?: boolean; children: JSX.Element }) => (
    <Show when={step.bar}>
      {(bar) => (
        <li data-tone={step.isTotal ? "total" : bar().value > 0 === props.isHigherBetter ? "good" : "bad"}>
          <div>{step.children}</div>
          <svg aria-hidden="true">
            <line x1={`${bar().end}%`} x2={`${bar().end}%`} y1="50%" y2="150%" />
            <rect x={`${bar().left}%`} width={`${Math.max(bar().width, 0.2)}%`} y="22%" height="56%" rx="3" />
          </svg>
          <strong>{step.isTotal ? amount(bar().value) : signed(bar().value)}</strong>
        </li>
      )}
    </Show>
  );
  const download = async (): Promise<void> => {
    saveCsv(fileName(props.request, "changes"), await client.analysisCsv("changes", props.request));
  };
  return (
    <div class="changes-details">
      <ol class="waterfall" aria-label={text.split}>
        <Step bar={bars()[0]} isTotal>
          {props.periods[0] && days(props.periods[0])}
        </Step>
        <For each={props.result.causes} fallback={<Step bar={bars()[1]}>{text.volume}</Step>}>
          {(cause, at) => (
            <Step bar={bars()[at() + 1]}>
              <Cause cause={cause} subject={props.subject} onFilter={props.onFilter} />
            </Step>
          )}
        </For>
        <Step bar={bars().at(-2)}>{hasCauses() ? text.rest : text.rate}</Step>
        <Step bar={bars().at(-1)} isTotal>
          {props.periods[1] && days(props.periods[1])}
        </Step>
      </ol>
      <footer>
        <Show when={hasCauses()}>
          <p>
            {text.volume}: <b>{signed(props.result.volume_effect)}</b>
          </p>
          <p>
            {text.rate}: <b>{signed(props.result.rate_effect)}</b>
          </p>
          <p>{text.hint}</p>
        </Show>
        <div class="tools">
          <DownloadButton title={common.panels.download(text.title)} download={download}>
            CSV
          </DownloadButton>
        </div>
      </footer>
    </div>
  );
}

function Cause(props: Pick<DetailsProps, "subject" | "onFilter"> & { cause: ChangeCause }) {
  const { cause } = props;
  const [shown, { before, after }] = evidenceOf(cause, props.subject);
  const filters = cause.dimensions.map((dimension, at) => filterForRow(dimension, cause.values[at] ?? ""));
  return (
    <button type="button" title={text.filter(segmentName(cause))} onClick={() => props.onFilter(filters)}>
      <bdi>{segmentName(cause)}</bdi>
      <small>
        {shown.label}: {format(before, shown)} → {format(after, shown)}
      </small>
    </button>
  );
}
