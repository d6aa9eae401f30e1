// The dialog that creates an event goal or a page goal. A goal also applies to past events.

import { createSignal, For } from "solid-js";
import { FormDialog } from "../../kit/confirm";
import { Field, Select } from "../../kit/fields";
import { Prose } from "../../view/prose";
import type { QueryContext } from "../../view/query_context";
import { createReport } from "../../view/report";
import { recordsText } from "./text";

const text = recordsText.goals;
const suggestionsMax = 200;
const kindOptions = (["event", "page"] as const).map((value) => ({ value, label: text.kinds[value] }));

export function GoalDialog(props: {
  context: QueryContext;
  /** The names of the site's custom events. */
  events: string[];
  onGoal: (goal: object) => Promise<unknown>;
  onClose: () => void;
}) {
  const [kind, setKind] = createSignal<"event" | "page">("event");
  const [pattern, setPattern] = createSignal("");
  const [name, setName] = createSignal("");
  const pages = createReport(
    () => ({
      site_id: props.context.site_id,
      date_range: props.context.date_range,
      dimensions: ["event:page"],
      metrics: ["visitors"],
      pagination: { limit: suggestionsMax },
    }),
    () => 0,
  );
  const suggestions = (): string[] =>
    kind() === "event" ? props.events : (pages.response()?.results ?? []).map((row) => row.dimensions[0] ?? "");
  return (
    <FormDialog
      title={text.add}
      submit={text.create}
      disabled={!pattern().trim()}
      onSubmit={() => props.onGoal({ name: name().trim() || pattern().trim(), [kind()]: pattern().trim() })}
      onClose={props.onClose}
    >
      <Select label={text.kind} value={kind()} options={kindOptions} onChange={setKind} />
      <Field
        label={text.targets[kind()]}
        hint={<Prose text={text.targetHints[kind()]} />}
        value={pattern()}
        onInput={setPattern}
        list="goal-suggestions"
        spellcheck={false}
        autocomplete="off"
        autocapitalize="none"
        required
      />
      <datalist id="goal-suggestions">
        <For each={suggestions()}>{(value) => <option value={value} />}</For>
      </datalist>
      <Field label={recordsText.optionalName} placeholder={pattern()} value={name()} onInput={setName} autocomplete="off" />
    </FormDialog>
  );
}
