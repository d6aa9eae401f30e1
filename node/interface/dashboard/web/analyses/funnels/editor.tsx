// The dialog that edits the steps and rules of a funnel.

import { createSignal, For, type Signal } from "solid-js";
import { FormDialog } from "../../kit/confirm";
import { text } from "../../text";
import { Show } from "../../view/conditional";
import type { ReportProps } from "../../view/dashboard_state";
import { Cross } from "../../view/dialog";
import { Icon } from "../../view/icon";
import { Choice } from "../controls";
import { formatSpan } from "../format";
import { analysesText } from "../text";
import { Conditions, createDraft, type Draft, emptyFilter, writeStep } from "./conditions";
import { type Definition, filtersOfStep, stepsMax, stepsMin } from "./steps";
import { funnelsText } from "./text";

const daySeconds = 86_400;
/** Zero stands for one visit. */
const limitsSeconds = [0, 600, 3_600, ...[1, 7, 30, 90].map((days) => days * daySeconds)];
const conditionsMax = 10;

type Row = Signal<Draft[]>;

const createRow = (step: unknown = emptyFilter): Row => createSignal(filtersOfStep(step).map(createDraft));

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
  const setConditions = (at: number, drafts: Draft[]): void => {
    const [, setDrafts] = rows()[at]!;
    setDrafts(drafts);
    const step = list.children[at]!;
    ([...step.querySelectorAll("input")].at(-1) ?? step.querySelector("button"))?.focus();
  };
  const apply = async (): Promise<void> => {
    const steps = rows().map(([drafts]) => writeStep(drafts()));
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
          {([drafts], at) => (
            <fieldset aria-label={funnelsText.step(at() + 1)}>
              <span class="funnel-number">{at() + 1}</span>
              <Conditions drafts={drafts()} state={props.state} onChange={(next) => setConditions(at(), next)} />
              <div class="funnel-order">
                <button
                  type="button"
                  class="quiet"
                  aria-label={funnelsText.addCondition}
                  title={funnelsText.addCondition}
                  disabled={drafts().length >= conditionsMax}
                  onClick={() => setConditions(at(), [...drafts(), createDraft(emptyFilter)])}
                >
                  <Icon name="plus" />
                </button>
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
      <Show when={rows().some(([drafts]) => drafts().length > 1)}>
        <p class="hint muted">{funnelsText.conditionsHint}</p>
      </Show>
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
