// Describes and edits the limits of a shared link or public dashboard.

import { createSignal, For } from "solid-js";
import type { GuestReport, GuestScope } from "../../api/generated";
import { Checkbox } from "../../kit/checkbox";
import { FormDialog } from "../../kit/confirm";
import { Select, Toggle } from "../../kit/fields";
import { Notice } from "../../kit/layout";
import { Failure } from "../../kit/load";
import { canPublish, shows } from "../../model/guest_scope";
import { plainName } from "../../model/names";
import { Show } from "../../view/conditional";
import type { Records } from "../../view/records";
import { scopeText as text } from "./scope_text";

type Segments = Records<"segments">;

const reports = Object.keys(text.names) as GuestReport[];
const sensitiveReports: GuestReport[] = ["properties", "search_terms"];

/** The scope that the node applies if a request has none. */
export const defaultScope: GuestScope = {
  segment: null,
  reports: reports.filter((report) => !sensitiveReports.includes(report)),
  hide_sales: false,
};

function segmentLabel(id: GuestScope["segment"], segments: Segments): string {
  if (id == null) return text.everyone;
  const segment = segments.list().find((segment) => segment.id === id);
  if (segment) return text.segmentNamed(plainName(segment.name));
  return segments.isLoaded() ? text.deletedSegment : text.oneSegment;
}

/** Returns a summary such as "All visitors · 12 of 14 reports · with sales". */
export const describeScope = (scope: GuestScope, segments: Segments): string =>
  [
    segmentLabel(scope.segment, segments),
    text.reportCount(reports.filter((report) => shows(scope, report)).length, reports.length),
    scope.hide_sales ? text.withoutSales : text.withSales,
  ].join(" · ");

export function ScopeFields(props: { scope: GuestScope; segments: Segments; onChange: (scope: GuestScope) => void }) {
  const change = (fields: GuestScope): void => props.onChange({ ...props.scope, ...fields });
  const publish = (report: GuestReport, isPublished: boolean): void =>
    change({ reports: reports.filter((other) => (other === report ? isPublished : props.scope.reports?.includes(other))) });
  // A deleted segment stays in the menu, which would otherwise claim that all visitors are shared.
  const storedSegment = props.scope.segment ?? null;
  const segmentIds = () => [...new Set([null, ...props.segments.list().map(({ id }) => id), storedSegment])];
  return (
    <>
      <Select
        label={text.segment}
        hint={segmentIds().length > 1 ? text.segmentHint : text.noSegments}
        value={String(props.scope.segment ?? "")}
        options={segmentIds().map((id) => ({ value: String(id ?? ""), label: segmentLabel(id, props.segments) }))}
        onChange={(id) => change({ segment: id ? Number(id) : null })}
      />
      <Show when={props.segments.error()}>{(message) => <Failure message={message()} onRetry={props.segments.reload} />}</Show>
      <fieldset class="control">
        <legend>{text.reports}</legend>
        <div class="checkboxes">
          <For each={reports}>
            {(report) => (
              <Checkbox
                label={text.names[report]}
                checked={shows(props.scope, report)}
                disabled={!canPublish(props.scope, report)}
                onChange={(checked) => publish(report, checked)}
              />
            )}
          </For>
        </div>
        <p class="control-hint">{text.reportsHint}</p>
      </fieldset>
      <Show when={sensitiveReports.some((report) => shows(props.scope, report))}>
        <Notice tone="warning">{text.sensitive}</Notice>
      </Show>
      <Toggle
        label={text.hideSales}
        hint={text.hideSalesHint}
        checked={!!props.scope.hide_sales}
        onChange={(hide_sales) => change({ hide_sales })}
      />
    </>
  );
}

interface ScopeDialogProps {
  title: string;
  hint: string;
  submit: string;
  scope: GuestScope | undefined;
  segments: Segments;
  onSave: (scope: GuestScope) => Promise<unknown>;
  onClose: () => void;
}

export function ScopeDialog(props: ScopeDialogProps) {
  const [scope, setScope] = createSignal(props.scope ?? defaultScope);
  return (
    <FormDialog title={props.title} submit={props.submit} onSubmit={() => props.onSave(scope())} onClose={props.onClose}>
      <p>{props.hint}</p>
      <ScopeFields scope={scope()} segments={props.segments} onChange={setScope} />
    </FormDialog>
  );
}
