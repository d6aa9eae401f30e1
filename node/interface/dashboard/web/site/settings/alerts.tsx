// The alerts and email reports of a site.

import { createMemo, createSignal } from "solid-js";
import { Select } from "../../kit/fields";
import { Card, Notice } from "../../kit/layout";
import { expandSegments, type Filter, segmentDimension, toApi, toVisitFilters } from "../../model/filters";
import { plainName } from "../../model/names";
import { Show } from "../../view/conditional";
import { Dialog } from "../../view/dialog";
import { createRecords } from "../../view/records";
import { useClient } from "../../view/session";
import { alertKinds, NotifierForm, reportKinds } from "../records/notifier_form";
import { createNotifiers, type NotifierKind, NotifierList } from "../records/notifiers";
import { recordsText } from "../records/text";
import { createSettingsProfile } from "./profile";
import type { SectionProps } from "./section";
import { alertsText as text } from "./text/reports";

export function Alerts(props: SectionProps) {
  const canMail = useClient().has("mail");
  const domain = createMemo(() => props.site.domain);
  const alerts = createNotifiers(domain, "alerts");
  const reports = createNotifiers(domain, "reports");
  const segments = createRecords(domain, "segments");
  const { context, features } = createSettingsProfile(domain);
  const [opened, setOpened] = createSignal<NotifierKind | null>(null);
  const [segment, setSegment] = createSignal("");
  const filters = (): Filter[] => (segment() ? [{ operator: "is", dimension: segmentDimension, values: [segment()] }] : []);
  const close = (): void => {
    setOpened(null);
    setSegment("");
  };
  const newButton = (kind: NotifierKind) => (
    <button type="button" onClick={() => setOpened(kind)}>
      {text.new[kind]}
    </button>
  );
  return (
    <>
      <Card title={text.alerts} hint={recordsText.alerts.hint} actions={newButton("alerts")}>
        <NotifierList site={props.site} records={alerts} empty={text.noAlerts} />
      </Card>
      <Card title={text.reports} hint={text.reportsHint} actions={canMail && newButton("reports")}>
        <Show when={!canMail}>
          <Notice>{recordsText.alerts.noMail}</Notice>
        </Show>
        <NotifierList site={props.site} records={reports} empty={text.noReports} />
      </Card>
      <Show when={opened()} keyed>
        {(kind) => (
          <Dialog title={text.new[kind]} onClose={close}>
            <NotifierForm
              kinds={kind === "alerts" ? alertKinds : reportKinds}
              context={context(filters().map(toApi), toVisitFilters(expandSegments(filters(), segments.list())))}
              features={features()}
              filterControl={
                <Show when={segments.list().length > 0}>
                  <Select
                    label={text.segment}
                    value={segment()}
                    options={[
                      { value: "", label: text.allVisitors },
                      ...segments.list().map(({ id, name }) => ({ value: String(id), label: plainName(name) })),
                    ]}
                    onChange={setSegment}
                  />
                </Show>
              }
              onAlert={(alert) => alerts.save(alert).then(close)}
              onReport={(report) => reports.save(report).then(close)}
            />
          </Dialog>
        )}
      </Show>
    </>
  );
}
