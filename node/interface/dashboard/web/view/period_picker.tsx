// The period selector. It uses native controls, which work with keyboards and on phones.

import { createSignal, For } from "solid-js";
import { type Day, isDay, type Range } from "../model/dates";
import { days } from "../model/format";
import { type Period, type PeriodName, periods, step } from "../model/period";
import { text } from "../text";
import { Show } from "./conditional";
import { Dialog } from "./dialog";
import { Icon } from "./icon";

/** The value of the option that shows the dates of a custom range. */
const dates = "dates";

export function PeriodPicker(props: { period: Period; range: Range | null; today: Day; onPeriod: (period: Period) => void }) {
  const [isEditing, setEditing] = createSignal(false);
  const selected = (): string => (props.period.name === "custom" ? dates : props.period.name);
  const move = (direction: -1 | 1): void => {
    if (props.range) props.onPeriod({ name: "custom", ...step(props.range, direction) });
  };
  const onSelect = (select: HTMLSelectElement): void => {
    const name = select.value as PeriodName | "custom" | typeof dates;
    if (name === "custom") {
      select.value = selected();
      setEditing(true);
    } else if (name !== dates) {
      props.onPeriod({ name });
    }
  };
  return (
    <div class="joined period-picker">
      <button type="button" class="step" aria-label={text.period.before} disabled={!props.range} onClick={() => move(-1)}>
        <Icon name="left" />
      </button>
      <select aria-label={text.period.label} data-testid="period" onChange={(event) => onSelect(event.currentTarget)}>
        <For each={periods}>
          {(name) => (
            <option value={name} selected={name === selected()}>
              {text.period.names[name]}
            </option>
          )}
        </For>
        <Show when={selected() === dates && props.range}>
          {(range) => (
            <option value={dates} selected>
              {days(range(), props.today)}
            </option>
          )}
        </Show>
        <option value="custom">{text.period.names.custom}…</option>
      </select>
      <button
        type="button"
        class="step"
        aria-label={text.period.after}
        disabled={!props.range || props.range.to >= props.today}
        onClick={() => move(1)}
      >
        <Icon name="right" />
      </button>
      <Show when={isEditing()}>
        <Dialog title={text.period.names.custom} onClose={() => setEditing(false)}>
          <CustomRange
            range={props.range ?? { from: props.today, to: props.today }}
            today={props.today}
            onRange={(range) => {
              setEditing(false);
              props.onPeriod({ name: "custom", ...range });
            }}
          />
        </Dialog>
      </Show>
    </div>
  );
}

function CustomRange(props: { range: Range; today: Day; onRange: (range: Range) => void }) {
  const [from, setFrom] = createSignal(props.range.from);
  const [to, setTo] = createSignal(props.range.to);
  const isValid = (): boolean => isDay(from()) && isDay(to()) && from() <= to();
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    if (isValid()) props.onRange({ from: from(), to: to() });
  };
  return (
    <form class="form" onSubmit={submit} data-testid="custom-range">
      <div class="pair">
        <label>
          <span>{text.period.firstDay}</span>
          <input type="date" required autofocus value={from()} max={props.today} onInput={(event) => setFrom(event.currentTarget.value)} />
        </label>
        <label>
          <span>{text.period.lastDay}</span>
          <input type="date" required value={to()} min={from()} max={props.today} onInput={(event) => setTo(event.currentTarget.value)} />
        </label>
      </div>
      <div class="row">
        <button type="submit" class="primary" disabled={!isValid()}>
          {text.period.apply}
        </button>
      </div>
    </form>
  );
}
