// The Filter button, and a removable chip for each filter.

import { createEffect, createSignal, For } from "solid-js";
import type { Segment } from "../api/types";
import { lazyPage } from "../app/lazy";
import type { View } from "../model/address";
import { type Filter, filterLabel, fromApi, segmentDimension } from "../model/filters";
import { text } from "../text";
import { Show } from "./conditional";
import { Cross } from "./dialog";
import { FilterDialog } from "./filter_dialog";
import { Icon } from "./icon";
import type { QueryContext } from "./query_context";
import type { Records } from "./records";
import { useClient } from "./session";
import type { SiteProfile } from "./site_profile";

const SegmentDialog = lazyPage(() => import("./segment_dialog"));

export function Scope(props: {
  view: View;
  context: QueryContext;
  profile: SiteProfile;
  segments: Records<"segments">;
  canFilter: (dimension: string) => boolean;
  /** Called when the filter dialog opens. */
  onEdit: () => void;
  onView: (change: Partial<View>) => void;
}) {
  const client = useClient();
  const [edited, setEdited] = createSignal<Filter | "new" | null>(null);
  createEffect(() => edited() && props.onEdit());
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
    <>
      <div class="top-filter">
        <button ref={add} type="button" class="with-icon" data-testid="add-filter" onClick={() => setEdited("new")}>
          <Icon name="plus" />
          {text.view.addFilter}
        </button>
        <Show when={props.segments.list().length > 0 && !client.guestScope}>
          <select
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
      </div>
      <Show when={filters().length > 0}>
        <section class="scope" aria-label={text.view.label}>
          <For each={filters()}>
            {(filter) => (
              <FilterChip
                label={label(filter)}
                onEdit={() => edit(filter)}
                onRemove={() => remove(filters().filter((other) => other !== filter))}
              />
            )}
          </For>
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
        </section>
      </Show>
      <Show when={edited()} keyed>
        {(filter) => (
          <FilterDialog
            filter={filter === "new" ? null : filter}
            context={props.context}
            canFilter={props.canFilter}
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
    </>
  );
}

export function FilterChip(props: { label: string; onEdit: () => void; onRemove: () => void }) {
  const [edit, remove] = [() => text.view.editFilter(props.label), () => text.view.removeFilter(props.label)];
  return (
    <span class="chip is-filter" data-testid="filter">
      <button type="button" class="chip-text" aria-label={edit()} title={edit()} onClick={() => props.onEdit()}>
        {props.label}
      </button>
      <button type="button" class="chip-remove" aria-label={remove()} title={remove()} onClick={() => props.onRemove()}>
        <Cross />
      </button>
    </span>
  );
}
