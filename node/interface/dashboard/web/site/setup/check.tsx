// The live check, which reports whether events are counted and why some were ignored.

import { createMemo, Index, Switch } from "solid-js";
import { sitePath } from "../../api/client";
import type { IgnoredEventsDocument, SetupCheckDocument } from "../../api/generated";
import type { Site } from "../../api/types";
import { Card, Name, Notice, Tag } from "../../kit/layout";
import { createLoad, Failure } from "../../kit/load";
import { Item } from "../../kit/paged";
import { formatAge, formatValue } from "../../model/format";
import { paths } from "../../model/routes";
import { Match, Show } from "../../view/conditional";
import { Prose } from "../../view/prose";
import { useClient } from "../../view/session";
import { pollWhile } from "../polling";
import { explain } from "../reasons";
import { setupText } from "./text";

const text = setupText.check;

export function LiveCheck(props: { site: Site }) {
  const client = useClient();
  const check = createLoad((signal) => client.request<SetupCheckDocument>("GET", `${sitePath(props.site.domain)}/check`, { signal }));
  pollWhile(check, () => true);
  // An error stays visible while the next attempt runs.
  const error = createMemo<string | null>((previous) => (check.isLoading() ? previous : check.error()), null);
  const counted = (): number => check.value()?.counted ?? 0;
  return (
    <Card
      title={text.title}
      hint={text.hint}
      actions={
        <a class="button" href={`https://${props.site.domain}/`} rel="noopener noreferrer" target="_blank">
          {text.openSite}
        </a>
      }
    >
      <div data-testid="check">
        <Switch
          fallback={
            <Notice>
              <span class="waiting" aria-hidden="true" /> {text.waiting}
            </Notice>
          }
        >
          <Match when={error()}>{(message) => <Failure message={message()} onRetry={check.reload} />}</Match>
          <Match when={counted() > 0}>
            <Notice
              tone="success"
              action={
                <a class="button primary" href={paths.site(props.site.domain)}>
                  {text.openDashboard}
                </a>
              }
            >
              <strong>{text.works}</strong> <span aria-live="off">{text.counted(counted(), formatValue(counted()))}</span>
            </Notice>
          </Match>
        </Switch>
      </div>
      <Show when={check.value()?.shared_id}>
        {(id) => (
          <Notice tone="warning">
            {text.sharedId}{" "}
            <code>
              <Name>{id()}</Name>
            </code>
            . {text.sharedIdRemedy}
          </Notice>
        )}
      </Show>
      <Show when={check.value()?.ignored.length}>
        <div data-testid="ignored">
          <h3>{text.ignored}</h3>
          <ul class="items">
            <Index each={check.value()?.ignored}>{(events) => <Ignored site={props.site} events={events()} />}</Index>
          </ul>
        </div>
      </Show>
      <details>
        <summary>{text.nothingArrives}</summary>
        <ul class="steps">
          <Index each={text.tips}>
            {(tip) => (
              <li>
                <Prose text={tip()} />
              </li>
            )}
          </Index>
        </ul>
      </details>
    </Card>
  );
}

function Ignored(props: { site: Site; events: IgnoredEventsDocument }) {
  const client = useClient();
  const reason = () => explain(props.events.reason);
  return (
    <Item
      title={
        <>
          {reason().title} <Tag tone="warning">{text.events(props.events.events, formatValue(props.events.events))}</Tag>
        </>
      }
      detail={
        <>
          <Show when={props.events.detail}>
            {(detail) => (
              <p>
                {props.events.reason === "unknown_site" ? text.usedName : text.usedHost}{" "}
                <code>
                  <Name>{detail()}</Name>
                </code>
                {props.events.reason === "unknown_site" && text.insteadOf(props.site.domain)}
              </p>
            )}
          </Show>
          <p>
            <Prose text={reason().remedy} /> {text.last(formatAge(Date.now() - Date.parse(props.events.last)))}
          </p>
        </>
      }
    >
      <Show when={client.canEdit && reason().section}>
        {(section) => (
          <a class="button" href={paths.settings(props.site.domain, section())}>
            {text.openSettings}
          </a>
        )}
      </Show>
    </Item>
  );
}
