// The dialog that saves the current filters as a segment, or edits a segment.

import { createSignal, For } from "solid-js";
import type { Segment } from "../api/types";
import { Confirm } from "../kit/confirm";
import { type Filter, filterLabel, fromApi, segmentDimension, toApi } from "../model/filters";
import { text } from "../text";
import { createAttempt } from "./attempt";
import { Show } from "./conditional";
import { Dialog } from "./dialog";
import type { Records } from "./records";

const nameCharactersMax = 100;

export default function SegmentDialog(props: {
  /** `null` creates a segment from the current filters. */
  segment: Segment | null;
  filters: Filter[];
  segments: Records<"segments">;
  onClose: () => void;
  onFilters: (filters: Filter[]) => void;
}) {
  const { attempt, ErrorMessage } = createAttempt();
  const [name, setName] = createSignal(props.segment?.name ?? "");
  const [isDeleting, setDeleting] = createSignal(false);
  const saved = (): Filter[] | null => (props.segment ? fromApi(props.segment.filters) : props.filters);
  const chip = (id: number): Filter => ({ operator: "is", dimension: segmentDimension, values: [String(id)] });
  const isOwn = (filter: Filter): boolean => filter.dimension === segmentDimension && filter.values[0] === String(props.segment?.id);

  const save = async (): Promise<void> => {
    const filters = props.segment?.filters ?? props.filters.map(toApi);
    const created = await props.segments.save({ name: name().trim(), filters }, props.segment?.id);
    if (!props.segment) props.onFilters([chip(created.id)]);
    props.onClose();
  };
  const remove = async (id: number): Promise<void> => {
    await props.segments.remove(id);
    props.onFilters(props.filters.filter((filter) => !isOwn(filter)));
    props.onClose();
  };
  const expandSegments = (own: Filter[]): void => {
    props.onFilters(props.filters.flatMap((filter) => (isOwn(filter) ? own : [filter])));
    props.onClose();
  };

  return (
    <Dialog title={props.segment ? text.segment.editTitle : text.segment.title} onClose={props.onClose}>
      <form
        class="form"
        onSubmit={(event) => {
          event.preventDefault();
          void attempt(save);
        }}
      >
        <label>
          <span>{text.segment.label}</span>
          <input required maxlength={nameCharactersMax} autofocus value={name()} onInput={(event) => setName(event.currentTarget.value)} />
        </label>
        <ul class="sentences">
          <For each={saved() ?? []}>
            {(filter) => <li>{filter.dimension === segmentDimension ? text.segment.name : filterLabel(filter)}</li>}
          </For>
        </ul>
        <ErrorMessage />
        <div class="row">
          <button type="submit" class="primary" disabled={!name().trim()}>
            {text.segment.submit}
          </button>
          <Show when={props.segment}>
            <Show when={saved()}>
              {(own) => (
                <button type="button" onClick={() => expandSegments(own())}>
                  {text.segment.expandSegments}
                </button>
              )}
            </Show>
            <button type="button" class="danger" onClick={() => setDeleting(true)}>
              {text.segment.delete}
            </button>
          </Show>
        </div>
      </form>
      <Show when={isDeleting() && props.segment}>
        {(segment) => (
          <Confirm
            title={text.segment.deleteTitle}
            confirm={text.segment.delete}
            onConfirm={() => remove(segment().id)}
            onClose={() => setDeleting(false)}
          >
            <p>{text.segment.deleteHint}</p>
          </Confirm>
        )}
      </Show>
    </Dialog>
  );
}
