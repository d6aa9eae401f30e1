// The selection of the segments to compare. Each is one filter, a saved segment, or all visits.

import { createSignal, For, Index } from "solid-js";
import type { Segment } from "../../api/types";
import { valueLabel } from "../../model/dimensions";
import { type Filter, filterLabel, readFilters, segmentDimension, writeFilter } from "../../model/filters";
import { text } from "../../text";
import { Show } from "../../view/conditional";
import type { ReportProps } from "../../view/dashboard_state";
import { FilterDialog } from "../../view/filter_dialog";
import { FilterChip } from "../../view/scope";
import { listOption, setOptions } from "../options";
import { compareText } from "./text";

const segmentsMax = 6;
/** These values do not parse as filters. */
const [allVisits, custom] = ["all", "custom"];
const defaults = ["is,visit:device,Mobile", "is,visit:device,Desktop"];
const presets = [allVisits, ...defaults, "is,visit:visitor_type,new", "is,visit:visitor_type,returning"];

/** Returns the selected segments in their URL form. */
export function selectedSegments(): string[] {
  const listed = listOption("segment")
    .filter((segment) => segment === allVisits || readFilters([segment]).length > 0)
    .slice(0, segmentsMax);
  return listed.length > 0 ? listed : defaults;
}

export function segmentName(segment: string, saved: Segment[]): string {
  const [filter] = readFilters([segment]);
  if (!filter) return compareText.all;
  const value = filter.values[0] ?? "";
  if (filter.dimension === segmentDimension) return saved.find(({ id }) => String(id) === value)?.name ?? text.segment.unknown(value);
  return defaults.includes(segment) ? valueLabel(filter.dimension, value) : filterLabel(filter);
}

export function SegmentPicker(props: { state: ReportProps["state"] }) {
  const [edited, setEdited] = createSignal<{ at: number } | null>(null);
  const name = (segment: string): string => segmentName(segment, props.state.segments.list());
  const offered = (): string[] =>
    [...props.state.segments.list().map(({ id }) => `is,${segmentDimension},${id}`), ...presets].filter(
      (segment) => !selectedSegments().includes(segment),
    );
  let menu!: HTMLSelectElement;
  const replace = (at: number, segment: string | null): void => {
    const next = selectedSegments().toSpliced(at, 1, ...(segment ? [segment] : []));
    setOptions({ segment: next.length > 0 ? next : allVisits });
    if (!segment) menu.focus();
  };
  const add = (): void => {
    const [at, { value }] = [selectedSegments().length, menu];
    menu.value = "";
    if (value === custom) setEdited({ at });
    else replace(at, value);
  };
  const filterAt = (at: number): Filter | null =>
    readFilters(selectedSegments().slice(at, at + 1)).find(({ dimension }) => dimension !== segmentDimension) ?? null;
  return (
    <div class="scope compared-segments">
      <Index each={selectedSegments()}>
        {(segment, at) => (
          <span data-series={at}>
            <FilterChip label={name(segment())} onEdit={() => setEdited({ at })} onRemove={() => replace(at, null)} />
          </span>
        )}
      </Index>
      <div class="analysis-choice">
        <select ref={menu} aria-label={compareText.add} disabled={selectedSegments().length >= segmentsMax} onChange={add}>
          <option value="" selected disabled hidden>
            {compareText.add}
          </option>
          <For each={offered()}>{(segment) => <option value={segment}>{name(segment)}</option>}</For>
          <option value={custom}>{compareText.custom}</option>
        </select>
      </div>
      <Show when={edited()} keyed>
        {({ at }) => (
          <FilterDialog
            filter={filterAt(at)}
            context={props.state.context()}
            others={props.state.filters()}
            propertyKeys={props.state.profile().propertyKeys}
            onApply={(filter) => replace(at, filter && writeFilter(filter))}
            onClose={() => setEdited(null)}
          />
        )}
      </Show>
    </div>
  );
}
