// The lists of visits: one with pages for a period, and one that follows the current visits.

import { createMemo, createSignal, For } from "solid-js";
import type { LeftOutCount, VisitsRequest, VisitsResult } from "../api/generated";
import { Loading } from "../kit/load";
import { createPaged, PagedFrame } from "../kit/paged";
import { fileName } from "../model/csv";
import { explain } from "../site/reasons";
import { Show } from "../view/conditional";
import { DownloadButton, saveCsv } from "../view/download";
import { createPoll } from "../view/poll";
import { useClient } from "../view/session";
import { visitsText as text } from "./text";
import { Visit } from "./visit";

const liveVisitsMax = 50;
/** The largest page that the API returns. */
const downloadVisitsMax = 100;

interface ListProps {
  request: VisitsRequest;
  /** Opens a person's timeline. It is absent in a timeline. */
  onPerson?: (person: string) => void;
}

export function VisitList(props: ListProps) {
  const client = useClient();
  const [first, setFirst] = createSignal<VisitsResult>();
  const list = createPaged(async ({ after }, signal) => {
    const request = { ...props.request, ...(after !== null && { cursor: String(after) }) };
    const page = await client.analyze("visits", request, signal);
    if (after === null) setFirst(page);
    return { items: page.visits, next: page.next };
  });
  const download = async (): Promise<void> => {
    saveCsv(fileName(props.request, "visits"), await client.analysisCsv("visits", { ...props.request, limit: downloadVisitsMax }));
  };
  return (
    <>
      <Show when={list.items().length > 0 && first()}>
        {(result) => (
          <div class="visits-head">
            <Total result={result()} />
            <div class="tools">
              <DownloadButton title={text.download} download={download}>
                CSV{result().total_visits > downloadVisitsMax && ` (${text.latest(downloadVisitsMax)})`}
              </DownloadButton>
            </div>
          </div>
        )}
      </Show>
      <Show when={props.onPerson && first()?.left_out.length}>
        <LeftOut counts={first()?.left_out ?? []} />
      </Show>
      <PagedFrame list={list} empty={props.onPerson ? text.empty : text.notFound}>
        <div class="visit-list">
          <For each={list.items()}>
            {(visit) => <Visit visit={visit} isOpen={!props.onPerson || first()?.total_visits === 1} onPerson={props.onPerson} />}
          </For>
        </div>
      </PagedFrame>
    </>
  );
}

export function LiveVisits(props: ListProps) {
  const client = useClient();
  let last: VisitsResult | undefined;
  const { latest, error } = createPoll(async (signal) => {
    if (!last || !document.hidden) last = await client.analyze("visits", { ...props.request, limit: liveVisitsMax }, signal);
    return last;
  });
  // Rows are keyed by visit, so that an update neither closes a row nor moves the focus.
  const visits = createMemo(() => new Map(latest()?.response.visits.map((visit) => [visit.visitor + visit.start, visit])));
  return (
    <>
      <Show when={error()}>
        <p class="warning" role="alert">
          {error()}
        </p>
      </Show>
      <Show when={latest()} fallback={error() ? null : <Loading />}>
        {(latest) => (
          <Show when={visits().size > 0} fallback={<p class="placeholder">{text.noCurrentVisits}</p>}>
            <div class="visits-head">
              <Total result={latest().response} />
              <p class="muted">{text.liveHint}</p>
            </div>
            <div class="visit-list">
              <For each={[...visits().keys()]}>
                {(key) => <Show when={visits().get(key)}>{(visit) => <Visit visit={visit()} isLive onPerson={props.onPerson} />}</Show>}
              </For>
            </div>
          </Show>
        )}
      </Show>
    </>
  );
}

function Total(props: { result: VisitsResult }) {
  return (
    <strong data-testid="visits-total">
      {text.total(text.visits(props.result.total_visits), text.visitors(props.result.total_visitors))}
    </strong>
  );
}

function LeftOut(props: { counts: LeftOutCount[] }) {
  const reasonOf = ({ reason }: LeftOutCount): string => (text.reasons as Partial<Record<string, string>>)[reason] ?? explain(reason).title;
  return (
    <div class="left-out" data-testid="left-out">
      <span>{text.leftOut}</span>
      <ul>
        <For each={props.counts}>
          {(entry) => (
            <li>
              <b>{(entry.is_events ? text.events : text.visits)(entry.count)}</b> · {reasonOf(entry)}
            </li>
          )}
        </For>
        <Show when={props.counts.some((entry) => entry.is_events)}>
          <li>{text.eventsHint}</li>
        </Show>
      </ul>
    </div>
  );
}
