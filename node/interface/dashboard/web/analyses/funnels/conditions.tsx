// The conditions of one step in the funnel editor.

import { createSignal, createUniqueId, For } from "solid-js";
import type { Query } from "../../api/types";
import { dimensionLabel, isEventDimension, offeredDimensions, propertyDimension, remainder } from "../../model/dimensions";
import { toApi } from "../../model/filters";
import { text } from "../../text";
import { Show } from "../../view/conditional";
import type { ReportProps } from "../../view/dashboard_state";
import { Cross } from "../../view/dialog";
import { createReport } from "../../view/report";
import { Choice } from "../controls";
import { type Condition, readCondition, stepName, stepOperators, writeCondition } from "./steps";
import { funnelsText } from "./text";

const suggestionsMax = 30;
const operatorNames = { ...text.filter.operators, ...funnelsText.operators };

export const emptyFilter = ["is", "event:page", [""]];

/** A filter that is being edited. If it is too complex for the fields, it has no condition and stays unchanged. */
export type Draft = ReturnType<typeof createDraft>;

export function createDraft(original: unknown) {
  const [condition, setCondition] = createSignal(readCondition(original));
  return { original, condition, setCondition };
}

export function writeStep(drafts: Draft[]): unknown {
  const filters = drafts.map(({ original, condition }) => (condition() ? writeCondition(condition()!) : original));
  return filters.length === 1 ? filters[0] : filters;
}

export function Conditions(props: { drafts: Draft[]; state: ReportProps["state"]; onChange: (drafts: Draft[]) => void }) {
  return (
    <div class="funnel-conditions">
      <For each={props.drafts}>
        {(draft, at) => (
          <div>
            <Show
              when={draft.condition()}
              fallback={<bdi title={JSON.stringify(draft.original)}>{stepName(draft.original) ?? funnelsText.advanced}</bdi>}
            >
              {(condition) => (
                <ConditionFields
                  condition={condition()}
                  state={props.state}
                  onChange={(change) => draft.setCondition({ ...condition(), ...change })}
                />
              )}
            </Show>
            <Show when={props.drafts.length > 1}>
              <button
                type="button"
                class="quiet"
                aria-label={funnelsText.removeCondition}
                title={funnelsText.removeCondition}
                onClick={() => props.onChange(props.drafts.toSpliced(at(), 1))}
              >
                <Cross />
              </button>
            </Show>
          </div>
        )}
      </For>
    </div>
  );
}

function ConditionFields(props: { condition: Condition; state: ReportProps["state"]; onChange: (change: Partial<Condition>) => void }) {
  const id = createUniqueId();
  const [isFocused, setFocused] = createSignal(false);
  const dimensions = (): string[] => [
    ...offeredDimensions.filter(isEventDimension),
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
