// The goals, segments and notes of a site.

import { createMemo, createSignal, For } from "solid-js";
import type { Segment } from "../../api/types";
import { FormDialog } from "../../kit/confirm";
import { Field } from "../../kit/fields";
import { Card, Name } from "../../kit/layout";
import { Item } from "../../kit/paged";
import { todayIn } from "../../model/dates";
import { type Filter, filterLabel, fromApi, toApi } from "../../model/filters";
import { plainName } from "../../model/names";
import { text as dashboardText } from "../../text";
import { appText } from "../../text/app";
import { Show } from "../../view/conditional";
import { Dialog } from "../../view/dialog";
import { FilterDialog } from "../../view/filter_dialog";
import type { QueryContext } from "../../view/query_context";
import { createRecords, type Records } from "../../view/records";
import { FilterChip } from "../../view/scope";
import { GoalDialog } from "../records/goal_dialog";
import { NoteForm, NoteList } from "../records/notes";
import { RecordList, RemoveButton } from "../records/record_list";
import { recordsText } from "../records/text";
import { createSettingsProfile } from "./profile";
import type { SectionProps } from "./section";
import { goalsText as text } from "./text/reports";

export function Goals(props: SectionProps) {
  const domain = createMemo(() => props.site.domain);
  const { goals, profile, context } = createSettingsProfile(domain);
  const segments = createRecords(domain, "segments");
  const notes = createRecords(domain, "annotations");
  const [opened, setOpened] = createSignal<"goal" | "note" | null>(null);
  const [edited, setEdited] = createSignal<Segment | "new" | null>(null);
  const newButton = (label: string, open: () => void) => (
    <button type="button" onClick={open}>
      {label}
    </button>
  );
  return (
    <>
      <Card title={text.goals} hint={text.goalsHint} actions={newButton(recordsText.goals.add, () => setOpened("goal"))}>
        <RecordList records={goals} empty={text.noGoals}>
          {(goal) => (
            <Item
              title={<Name>{goal().name}</Name>}
              detail={
                <>
                  {recordsText.goals.kinds[goal().event === null ? "page" : "event"]}: <Name>{goal().event ?? goal().page ?? ""}</Name>
                </>
              }
            >
              <RemoveButton name={goal().name} onRemove={() => goals.remove(goal().id)}>
                {text.removeGoal}
              </RemoveButton>
            </Item>
          )}
        </RecordList>
      </Card>
      <Card title={text.segments} hint={text.segmentsHint} actions={newButton(text.newSegment, () => setEdited("new"))}>
        <RecordList records={segments} empty={text.noSegments}>
          {(segment) => (
            <Item title={<Name>{segment().name}</Name>} detail={<Name>{describe(segment())}</Name>}>
              <button
                type="button"
                class="quiet"
                aria-label={recordsText.actOn(text.edit, plainName(segment().name))}
                onClick={() => setEdited(segment())}
              >
                {text.edit}
              </button>
              <RemoveButton name={segment().name} onRemove={() => segments.remove(segment().id)}>
                {dashboardText.segment.deleteHint}
              </RemoveButton>
            </Item>
          )}
        </RecordList>
      </Card>
      <Card
        title={recordsText.notes.title}
        hint={recordsText.notes.hint}
        actions={newButton(recordsText.notes.new, () => setOpened("note"))}
      >
        <NoteList notes={notes} timezone={props.site.timezone} />
      </Card>
      <Show when={opened() === "goal"}>
        <GoalDialog context={context()} events={profile().events} onGoal={goals.save} onClose={() => setOpened(null)} />
      </Show>
      <Show when={opened() === "note"}>
        <Dialog title={recordsText.notes.new} onClose={() => setOpened(null)}>
          <NoteForm notes={notes} day={todayIn(props.site.timezone, new Date())} onDone={() => setOpened(null)} />
        </Dialog>
      </Show>
      <Show when={edited()} keyed>
        {(segment) => (
          <SegmentEditor
            segment={segment === "new" ? null : segment}
            segments={segments}
            context={context()}
            propertyKeys={profile().propertyKeys}
            onClose={() => setEdited(null)}
          />
        )}
      </Show>
    </>
  );
}

const describe = ({ filters }: Segment): string => fromApi(filters)?.map(filterLabel).join(" · ") ?? JSON.stringify(filters);

function SegmentEditor(props: {
  /** `null` creates a segment. */
  segment: Segment | null;
  segments: Records<"segments">;
  context: QueryContext;
  propertyKeys: string[];
  onClose: () => void;
}) {
  const [name, setName] = createSignal(props.segment?.name ?? "");
  /** `null` if the dialog cannot represent the filters, which are then kept as they are. */
  const [filters, setFilters] = createSignal<Filter[] | null>(props.segment ? fromApi(props.segment.filters) : []);
  const [edited, setEdited] = createSignal<Filter | "new" | null>(null);
  const replace = (old: Filter | "new", next: Filter | null): void => {
    const all = old === "new" ? [...(filters() ?? []), next] : (filters() ?? []).map((filter) => (filter === old ? next : filter));
    setFilters(all.filter((filter) => filter !== null));
  };
  return (
    <>
      <FormDialog
        title={props.segment ? dashboardText.segment.editTitle : text.newSegment}
        submit={appText.save}
        disabled={!name().trim() || filters()?.length === 0}
        onSubmit={() =>
          props.segments.save({ name: name().trim(), filters: filters()?.map(toApi) ?? props.segment?.filters }, props.segment?.id)
        }
        onClose={props.onClose}
      >
        <Field label={dashboardText.segment.label} value={name()} onInput={setName} maxlength={100} autocomplete="off" required autofocus />
        <Show when={filters()} fallback={<p class="muted">{text.fixedFilters}</p>}>
          <div class="scope">
            <For each={filters()}>
              {(filter) => (
                <FilterChip label={filterLabel(filter)} onEdit={() => setEdited(filter)} onRemove={() => replace(filter, null)} />
              )}
            </For>
            <button type="button" onClick={() => setEdited("new")}>
              {text.addFilter}
            </button>
          </div>
        </Show>
      </FormDialog>
      <Show when={edited()} keyed>
        {(filter) => (
          <FilterDialog
            filter={filter === "new" ? null : filter}
            context={props.context}
            others={(filters() ?? []).filter((other) => other !== filter)}
            propertyKeys={props.propertyKeys}
            onApply={(next) => replace(filter, next)}
            onClose={() => setEdited(null)}
          />
        )}
      </Show>
    </>
  );
}
