// The dialog that creates an event goal or a page goal. A goal also applies to past events.

import { createSignal, For } from "solid-js";
import { text } from "../text";
import { createAttempt } from "./attempt";
import { Show } from "./conditional";
import { Dialog } from "./dialog";
import type { GoalsProps } from "./goals";
import { Prose } from "./prose";
import { createReport } from "./report";

const suggestionsMax = 200;

export function GoalDialog(props: GoalsProps & { onClose: () => void }) {
  const { attempt, ErrorMessage } = createAttempt();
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
    kind() === "event" ? props.site.events : (pages.response()?.results ?? []).map((row) => row.dimensions[0] ?? "");
  const add = async (): Promise<void> => {
    await props.onGoal({ name: name().trim() || pattern().trim(), [kind()]: pattern().trim() });
    props.onClose();
  };
  return (
    <Dialog title={text.goal.title} onClose={props.onClose}>
      <form
        class="form"
        onSubmit={(event) => {
          event.preventDefault();
          void attempt(add);
        }}
      >
        <label>
          <span>{text.goal.kind}</span>
          <select autofocus onChange={(event) => setKind(event.currentTarget.value as "event" | "page")}>
            <option value="event">{text.goal.kinds.event}</option>
            <option value="page">{text.goal.kinds.page}</option>
          </select>
        </label>
        <label>
          <span>{text.goal.targetLabel[kind()]}</span>
          <input
            required
            list="goal-offered"
            spellcheck={false}
            autocomplete="off"
            value={pattern()}
            onInput={(event) => setPattern(event.currentTarget.value)}
          />
        </label>
        <datalist id="goal-offered">
          <For each={suggestions()}>{(value) => <option value={value} />}</For>
        </datalist>
        <Show when={kind() === "page"}>
          <p class="hint muted">
            <Prose text={text.goal.pattern} />
          </p>
        </Show>
        <label>
          <span>{text.goal.name}</span>
          <input placeholder={pattern()} autocomplete="off" value={name()} onInput={(event) => setName(event.currentTarget.value)} />
        </label>
        <ErrorMessage />
        <div class="row">
          <button type="submit" class="primary" disabled={!pattern().trim()}>
            {text.goal.submit}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
