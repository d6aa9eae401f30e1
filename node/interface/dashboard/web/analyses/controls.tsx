// The menus that select the options of an analysis.

import { createUniqueId, For } from "solid-js";
import type { Range } from "../model/dates";
import { dimensionLabel, dimensionsIn, propertyDimension } from "../model/dimensions";
import { type Filter, filterLabel, readFilters, toApi, writeFilter } from "../model/filters";
import { type Interval, intervals } from "../model/period";
import { text } from "../text";
import { Show } from "../view/conditional";
import type { ReportProps } from "../view/dashboard_state";
import { option, setOptions } from "./options";
import { analysesText } from "./text";

type State = ReportProps["state"];

/** A menu. It lists `value` even if that is not among `values`, because a URL can name any value. */
export function Choice<Value extends string | number>(props: {
  label: string;
  isLabelHidden?: boolean;
  value: Value;
  values: readonly Value[];
  name: (value: Value) => string;
  onChange: (value: Value) => void;
}) {
  const id = createUniqueId();
  const values = (): readonly Value[] => (props.values.includes(props.value) ? props.values : [props.value, ...props.values]);
  return (
    <div class="analysis-choice">
      <label for={id} classList={{ "visually-hidden": props.isLabelHidden }}>
        {props.label}
      </label>
      <select id={id} onChange={(event) => props.onChange(values()[event.currentTarget.selectedIndex]!)}>
        <For each={values()}>
          {(value) => (
            <option value={value} selected={value === props.value}>
              {props.name(value)}
            </option>
          )}
        </For>
      </select>
    </div>
  );
}

/** Selects a dimension of visits. With `propertyKeys`, it also offers the dimensions of events. */
export function DimensionChoice(props: { value: string; propertyKeys?: string[] }) {
  const ofEvents = (): string[] => (props.propertyKeys ? [...dimensionsIn("event"), ...props.propertyKeys.map(propertyDimension)] : []);
  return (
    <Choice
      label={analysesText.by}
      value={props.value}
      values={[...dimensionsIn("visit"), ...ofEvents()]}
      name={dimensionLabel}
      onChange={(by) => setOptions({ by })}
    />
  );
}

/** Returns the dates of the period. All time starts with the site's first event. */
export const datesOf = (state: State): Range => state.range() ?? { from: state.profile().firstDay ?? state.today(), to: state.today() };

export function trendInterval({ state, view }: ReportProps): Interval {
  const allowed = intervals(datesOf(state));
  return allowed.find((name) => name === view.interval) ?? allowed[0];
}

export function IntervalChoice(props: ReportProps) {
  const allowed = () => intervals(datesOf(props.state));
  return (
    <Show when={allowed().length > 1}>
      <Choice
        label={text.period.interval}
        value={trendInterval(props)}
        values={allowed()}
        name={(name) => text.period.intervals[name]}
        onChange={(interval) => props.onView({ interval })}
      />
    </Show>
  );
}

/** The option value for the API's default conversion. It does not parse as a filter. */
const purchases = "purchases";

const conversionFilter = (dimension: string, name: string): string => writeFilter({ operator: "is", dimension, values: [name] });

/** Selects the events that count as conversions. The default is the dashboard's goal, or purchases, or the first goal or event. */
export function createConversion(props: ReportProps) {
  const values = (): string[] => {
    const { goals, events } = props.state.profile();
    return [
      ...(props.state.features().hasSales ? [purchases] : []),
      ...goals.map(({ name }) => conversionFilter("event:goal", name)),
      ...events.map((name) => conversionFilter("event:name", name)),
    ];
  };
  const ofDashboard = () => values().find((value) => value === conversionFilter("event:goal", props.view.goal ?? ""));
  const value = (): string => option("conversion") ?? ofDashboard() ?? values()[0] ?? purchases;
  const parse = (value: string): Filter | undefined => readFilters([value])[0];
  const name = (value: string): string => {
    const filter = parse(value);
    return filter ? filterLabel(filter) : analysesText.purchases;
  };
  return {
    options: () => {
      const filter = parse(value());
      return filter ? { conversion: toApi(filter) } : {};
    },
    Choice: () => (
      <Choice
        label={analysesText.conversion}
        value={value()}
        values={values()}
        name={name}
        onChange={(conversion) => setOptions({ conversion })}
      />
    ),
  };
}
