// The selectors above the chart: the comparison, the goal, the currency and the interval.

import { For } from "solid-js";
import { noGoal, type View } from "../model/address";
import { type Comparison, comparisons, type Interval } from "../model/period";
import { text } from "../text";
import { Show } from "./conditional";
import type { SiteProfile } from "./site_profile";

export function ChartOptions(props: {
  view: View;
  /** False for all time, which has no comparison. */
  canCompare: boolean;
  goals: SiteProfile["goals"];
  hasOrders: boolean;
  hasGoal: boolean;
  currencies: string[];
  currency: string | null;
  intervals: Interval[];
  interval: Interval;
  onView: (change: Partial<View>) => void;
}) {
  const goals = (): [string, string][] => [
    ...(props.hasOrders || props.goals.some((goal) => goal.hasRevenue)
      ? [["", props.hasOrders ? text.view.goalOfOrders : text.view.goalOfSales] satisfies [string, string]]
      : []),
    ...props.goals.map(({ name }): [string, string] => [name, text.view.goalNamed(name)]),
    [noGoal, text.view.noGoal],
  ];
  const goal = (): string => (props.hasGoal ? (props.goals.find(({ name }) => name === props.view.goal)?.name ?? "") : noGoal);
  return (
    <>
      <Show when={props.canCompare}>
        <Option
          name="comparison"
          label={text.period.comparison}
          choices={comparisons.map((name) => [name, text.period.comparisons[name]])}
          selected={props.view.comparison}
          onSelect={(comparison) => props.onView({ comparison: comparison as Comparison })}
        />
      </Show>
      <Option
        name="goal"
        label={text.view.goal}
        choices={goals()}
        selected={goal()}
        onSelect={(goal) => props.onView({ goal: goal || null })}
      />
      <Option
        name="currency"
        label={text.metrics.currency}
        choices={props.currencies.map((name) => [name, name])}
        selected={props.currency}
        onSelect={(currency) => props.onView({ currency })}
      />
      <Option
        name="interval"
        label={text.period.interval}
        choices={props.intervals.map((name) => [name, text.period.intervals[name]])}
        selected={props.interval}
        onSelect={(interval) => props.onView({ interval: interval as Interval })}
      />
    </>
  );
}

/** A selector that is hidden unless it has several choices. Each choice is a value and a label. */
function Option(props: {
  name: string;
  label: string;
  choices: [string, string][];
  selected: string | null;
  onSelect: (value: string) => void;
}) {
  return (
    <Show when={props.choices.length > 1}>
      <select
        class="chart-option"
        aria-label={props.label}
        data-testid={props.name}
        onChange={(event) => props.onSelect(event.currentTarget.value)}
      >
        <For each={props.choices}>
          {([value, label]) => (
            <option value={value} selected={value === props.selected}>
              {label}
            </option>
          )}
        </For>
      </select>
    </Show>
  );
}
