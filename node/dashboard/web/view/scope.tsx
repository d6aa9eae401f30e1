// Removable chips that show the period, the comparison and each filter.

import { createSignal, For, type JSX } from "solid-js";
import type { Segment } from "../api/types";
import { noGoal, type View } from "../model/address";
import type { Day, Range } from "../model/dates";
import { type Filter, filterLabel, fromApi, segmentDimension } from "../model/filters";
import { days } from "../model/format";
import { text } from "../text";
import { Show } from "./conditional";
import { Cross } from "./dialog";
import { FilterDialog } from "./filter_dialog";
import type { QueryContext } from "./panel";
import type { Records } from "./records";
import { SegmentDialog } from "./segment_dialog";
import { useClient } from "./session";
import type { SiteProfile } from "./site_profile";

export function Scope(props: {
  view: View;
  context: QueryContext;
  range: Range | null;
  before: Range | null;
  today: Day;
  profile: SiteProfile;
  segments: Records<"segments">;
  onView: (change: Partial<View>) => void;
}) {
  const client = useClient();
  const [edited, setEdited] = createSignal<Filter | "new" | null>(null);
  const [segment, setSegment] = createSignal<Segment | "new" | null>(null);
  const filters = (): Filter[] => props.view.filters;
  let add!: HTMLButtonElement;
  /** Removing a filter also removes the focused button, so the focus moves to the add button. */
  const remove = (filters: Filter[]): void => {
    props.onView({ filters });
    add.focus();
  };
  const segmentOf = (filter: Filter): Segment | undefined =>
    filter.dimension === segmentDimension ? props.segments.list().find(({ id }) => String(id) === filter.values[0]) : undefined;
  const label = (filter: Filter): string =>
    filter.dimension === segmentDimension
      ? `${text.segment.name}: ${segmentOf(filter)?.name ?? text.segment.unknown(filter.values[0] ?? "")}`
      : filterLabel(filter);
  const replace = (old: Filter | "new" | null, next: Filter[]): void => {
    const others = filters().flatMap((filter) => (filter === old ? next : [filter]));
    props.onView({ filters: old === "new" ? [...others, ...next] : others });
  };
  const edit = (filter: Filter): void => {
    const known = segmentOf(filter);
    if (known && client.canEdit) setSegment(known);
    else if (known) replace(filter, fromApi(known.filters) ?? [filter]);
    else if (filter.dimension !== segmentDimension) setEdited(filter);
  };

  return (
    <section class="scope" aria-label={text.view.label}>
      <Show when={props.range}>
        {(range) => (
          <Chip
            testId="range"
            onRemove={props.view.period ? () => props.onView({ period: null, interval: null }) : null}
            remove={text.view.resetPeriod}
          >
            {days(range(), props.today)}
          </Chip>
        )}
      </Show>
      <Show when={props.before}>
        {(before) => (
          <Chip testId="compared" onRemove={() => props.onView({ comparison: "none" })} remove={text.view.noComparison}>
            {text.view.comparedWith(days(before(), props.today))}
          </Chip>
        )}
      </Show>
      <For each={filters()}>
        {(filter) => (
          <Chip
            testId="filter"
            isFilter
            onEdit={() => edit(filter)}
            edit={text.view.editFilter(label(filter))}
            onRemove={() => remove(filters().filter((other) => other !== filter))}
            remove={text.view.removeFilter(label(filter))}
          >
            {label(filter)}
          </Chip>
        )}
      </For>
      <button ref={add} type="button" class="chip is-button" data-testid="add-filter" onClick={() => setEdited("new")}>
        <svg class="chevron" viewBox="0 0 16 16" aria-hidden="true">
          <path d="M8 3.5v9M3.5 8h9" />
        </svg>
        {text.view.addFilter}
      </button>
      <Show when={props.segments.list().length > 0}>
        <select
          class="chip is-button"
          aria-label={text.segment.menu}
          data-testid="segments"
          onChange={(event) => {
            const id = event.currentTarget.value;
            event.currentTarget.value = "";
            replace("new", [{ operator: "is", dimension: segmentDimension, values: [id] }]);
          }}
        >
          <option value="" selected disabled hidden>
            {text.segment.menu}
          </option>
          <For each={props.segments.list()}>{(segment) => <option value={String(segment.id)}>{segment.name}</option>}</For>
        </select>
      </Show>
      <Show when={filters().length > 0}>
        <div class="scope-actions">
          <Show when={client.canEdit && filters().some((filter) => filter.dimension !== segmentDimension)}>
            <button type="button" class="quiet" data-testid="save-segment" onClick={() => setSegment("new")}>
              {text.segment.save}
            </button>
          </Show>
          <button type="button" class="quiet" onClick={() => remove([])}>
            {text.view.clear}
          </button>
        </div>
      </Show>
      <Show when={props.profile.goals.length > 0}>
        <select
          class="chip is-button goal"
          aria-label={text.view.goal}
          data-testid="goal"
          onChange={(event) => props.onView({ goal: event.currentTarget.value || null })}
        >
          <Show when={props.profile.goals.some((goal) => goal.hasRevenue)}>
            <option value="" selected={!props.view.goal}>
              {text.view.goalOfSales}
            </option>
          </Show>
          <For each={props.profile.goals}>
            {(goal) => (
              <option value={goal.name} selected={goal.name === props.view.goal}>
                {text.view.goalNamed(goal.name)}
              </option>
            )}
          </For>
          <option value={noGoal} selected={props.context.goals.length === 0}>
            {text.view.noGoal}
          </option>
        </select>
      </Show>

      <Show when={edited()} keyed>
        {(filter) => (
          <FilterDialog
            filter={filter === "new" ? null : filter}
            context={props.context}
            others={filters().filter((other) => other !== filter)}
            propertyKeys={props.profile.propertyKeys}
            onClose={() => setEdited(null)}
            onApply={(next) => replace(filter, next ? [next] : [])}
          />
        )}
      </Show>
      <Show when={segment()} keyed>
        {(shown) => (
          <SegmentDialog
            segment={shown === "new" ? null : shown}
            filters={filters()}
            segments={props.segments}
            onClose={() => setSegment(null)}
            onFilters={(filters) => props.onView({ filters })}
          />
        )}
      </Show>
    </section>
  );
}

function Chip(props: {
  testId: string;
  isFilter?: boolean;
  children: JSX.Element;
  edit?: string;
  onEdit?: () => void;
  /** The accessible label of the remove button. */
  remove: string;
  onRemove: (() => void) | null;
}) {
  return (
    <span class="chip" classList={{ "is-filter": !!props.isFilter }} data-testid={props.testId}>
      <Show when={props.onEdit} fallback={<span class="chip-text">{props.children}</span>}>
        <button type="button" class="chip-text" aria-label={props.edit} title={props.edit} onClick={() => props.onEdit?.()}>
          {props.children}
        </button>
      </Show>
      <Show when={props.onRemove}>
        {(remove) => (
          <button type="button" class="chip-remove" aria-label={props.remove} title={props.remove} onClick={() => remove()()}>
            <Cross />
          </button>
        )}
      </Show>
    </span>
  );
}
