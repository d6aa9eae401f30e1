// A list of visits from which one person's timeline can be opened.

import { createSignal, onMount } from "solid-js";
import type { VisitsRequest } from "../api/generated";
import { Show } from "../view/conditional";
import { Icon } from "../view/icon";
import { LiveVisits, VisitList } from "./list";
import { visitsText as text } from "./text";
import "./visits.css";

/** The request is read once. The period `realtime` gives a list that updates itself. */
export function VisitBrowser(props: { request: VisitsRequest }) {
  const { request } = props;
  const [person, setPerson] = createSignal<string | null>(null);
  const List = request.date_range === "realtime" ? LiveVisits : VisitList;
  let opener: Element | null = null;
  const open = (person: string): void => {
    opener = document.activeElement;
    setPerson(person);
  };
  const close = (): void => {
    setPerson(null);
    if (opener instanceof HTMLElement) opener.focus();
  };
  return (
    <div class="visit-browser">
      {/* The list stays mounted, so that it keeps its pages and open visits. */}
      <div hidden={person() !== null}>
        <List request={request} onPerson={open} />
      </div>
      <Show when={person()} keyed>
        {(person) => <Timeline domain={request.site_id} title={text.person} of={{ person }} onClose={close} />}
      </Show>
    </div>
  );
}

export function Timeline(props: {
  domain: string;
  title: string;
  of: Pick<VisitsRequest, "person" | "order_id" | "user_id" | "visitor">;
  onClose: () => void;
}) {
  let heading!: HTMLHeadingElement;
  onMount(() => heading.focus());
  return (
    <div data-testid="timeline">
      <header class="timeline-head">
        <button type="button" aria-label={text.back} title={text.back} onClick={() => props.onClose()}>
          <Icon name="left" />
        </button>
        <div>
          <h3 ref={heading} tabindex={-1}>
            {props.title}
          </h3>
          <p class="muted">{text.timelineHint}</p>
        </div>
      </header>
      <VisitList request={{ site_id: props.domain, date_range: "all", ...props.of }} />
    </div>
  );
}
