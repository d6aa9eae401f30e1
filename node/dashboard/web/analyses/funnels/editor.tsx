// The dialog that edits the steps and rules of a funnel.

import { createSignal, createUniqueId, For, type Signal } from "solid-js";
import type { Query } from "../../api/types";
import { FormDialog } from "../../kit/confirm";
import { dimensionLabel, isEventDimension, propertyDimension, remainder } from "../../model/dimensions";
import { toApi } from "../../model/filters";
import { text } from "../../text";
import { Show } from "../../view/conditional";
import type { ReportProps } from "../../view/dashboard_state";
import { Cross } from "../../view/dialog";
import { Icon } from "../../view/icon";
import { createReport } from "../../view/report";
import { Choice } from "../controls";
import { formatSpan } from "../format";
import { analysesText } from "../text";
import { type Condition, type Definition, readCondition, stepOperators, stepsMax, stepsMin, writeCondition } from "./steps";
import { funnelsText } from "./text";

const daySeconds = 86_400;
/** Zero stands for one visit. */
const limitsSeconds = [0, 600, 3_600, ...[1, 7, 30, 90].map((days) => days * daySeconds)];
const suggestionsMax = 30;
const operatorNames = { ...text.filter.operators, ...funnelsText.operators };

/** A step that is too complex for the editor has no condition, and keeps its original filter. */
interface Row {
  original: unknown;
  condition: Signal<Condition | null>;
}

const createRow = (original: unknown = ["is", "event:page", [""]]): Row => ({ original, condition: createSignal(readCondition(original)) });

export function FunnelEditor(props: {
  definition: Definition | null;
  state: ReportProps["state"];
  onApply: (definition: Definition) => void;
  onClose: () => void;
}) {
  const [rows, setRows] = createSignal(props.definition?.steps.map(createRow) ?? [createRow(), createRow()]);
  const [within, setWithin] = createSignal(props.definition?.within_seconds ?? 0);
  const [isConsecutive, setConsecutive] = createSignal(props.definition?.consecutive ?? false);
  let list!: HTMLDivElement;
  /** Moving or removing a row loses the focus, so it goes to `button` if that is still usable, or else to the row at `at`. */
  const update = (next: Row[], at: number, button?: HTMLButtonElement): void => {
    setRows(next);
    (button?.disabled === false ? button : list.children[at]?.querySelector<HTMLElement>("input, button:enabled"))?.focus();
  };
  const move = (from: number, to: number, button: HTMLButtonElement): void =>
    update(rows().with(from, rows()[to]!).with(to, rows()[from]!), to, button);
  const apply = async (): Promise<void> => {
    const steps = rows().map(({ original, condition: [condition] }) => (condition() ? writeCondition(condition()!) : original));
    props.onApply({ steps, within_seconds: within() || null, consecutive: isConsecutive() });
  };
  return (
    <FormDialog
      title={props.definition ? funnelsText.edit : funnelsText.create}
      submit={text.filter.apply}
      onSubmit={apply}
      onClose={props.onClose}
    >
      <div class="funnel-editor" ref={list}>
        <For each={rows()}>
          {(row, at) => (
            <fieldset aria-label={funnelsText.step(at() + 1)}>
              <span class="funnel-number">{at() + 1}</span>
              <Show when={row.condition[0]()} fallback={<code>{JSON.stringify(row.original)}</code>}>
                {(condition) => (
                  <ConditionFields
                    condition={condition()}
                    state={props.state}
                    onChange={(change) => row.condition[1]({ ...condition(), ...change })}
                  />
                )}
              </Show>
              <div class="funnel-order">
                <button
                  type="button"
                  class="quiet"
                  aria-label={funnelsText.up}
                  disabled={at() === 0}
                  onClick={(event) => move(at(), at() - 1, event.currentTarget)}
                >
                  <Icon name="left" />
                </button>
                <button
                  type="button"
                  class="quiet"
                  aria-label={funnelsText.down}
                  disabled={at() === rows().length - 1}
                  onClick={(event) => move(at(), at() + 1, event.currentTarget)}
                >
                  <Icon name="right" />
                </button>
                <button
                  type="button"
                  class="quiet"
                  aria-label={text.filter.remove}
                  disabled={rows().length <= stepsMin}
                  onClick={() => update(rows().toSpliced(at(), 1), Math.max(0, at() - 1))}
                >
                  <Cross />
                </button>
              </div>
            </fieldset>
          )}
        </For>
      </div>
      <div class="funnel-rules">
        <button
          type="button"
          class="with-icon"
          disabled={rows().length >= stepsMax}
          onClick={() => update([...rows(), createRow()], rows().length)}
        >
          <Icon name="plus" />
          {funnelsText.add}
        </button>
        <Choice
          label={funnelsText.within}
          value={within()}
          values={limitsSeconds}
          name={(seconds) => (seconds ? formatSpan(seconds) : funnelsText.oneVisit)}
          onChange={setWithin}
        />
      </div>
      <Show when={within() >= daySeconds}>
        <p class="hint muted">{analysesText.identify}</p>
      </Show>
      <label class="choice funnel-consecutive">
        <input type="checkbox" checked={isConsecutive()} onChange={(event) => setConsecutive(event.currentTarget.checked)} />
        {funnelsText.consecutive}
      </label>
    </FormDialog>
  );
}

function ConditionFields(props: { condition: Condition; state: ReportProps["state"]; onChange: (change: Partial<Condition>) => void }) {
  const id = createUniqueId();
  const [isFocused, setFocused] = createSignal(false);
  const dimensions = (): string[] => [
    ...Object.keys(text.dimensions).filter(isEventDimension),
    ...props.state.profile().propertyKeys.map(propertyDimension),
  ];
  const query = (): Query => {
    const { site_id, date_range } = props.state.context();
    const { dimension, value } = props.condition;
    const filters = value ? [toApi({ operator: "contains", dimension, values: [value] })] : [];
    return { site_id, date_range, filters, dimensions: [dimension], metrics: ["visitors"], pagination: { limit: suggestionsMax } };
  };
  const suggestions = createReport(
    () => (isFocused() ? query() : null),
    () => 0,
  );
  const values = (): string[] =>
    (suggestions.response()?.results ?? []).flatMap((row) => row.dimensions).filter((value) => value !== remainder);
  return (
    <>
      <Choice
        label={funnelsText.kind}
        isLabelHidden
        value={props.condition.dimension}
        values={dimensions()}
        name={dimensionLabel}
        onChange={(dimension) => props.onChange({ dimension, value: "" })}
      />
      <Choice
        label={text.filter.condition}
        isLabelHidden
        value={props.condition.operator}
        values={stepOperators}
        name={(name) => operatorNames[name]}
        onChange={(operator) => props.onChange({ operator })}
      />
      <input
        required
        list={id}
        aria-label={text.filter.value}
        placeholder={text.filter.find}
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
        value={props.condition.value}
        onFocus={() => setFocused(true)}
        onBlur={() => setFocused(false)}
        onInput={(event) => props.onChange({ value: event.currentTarget.value })}
      />
      <datalist id={id}>
        <For each={values()}>{(value) => <option value={value} />}</For>
      </datalist>
    </>
  );
}
