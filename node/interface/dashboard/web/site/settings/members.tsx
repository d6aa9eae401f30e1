// The people who have access to a site.

import { createSignal } from "solid-js";
import { sitePath } from "../../api/client";
import type { Site } from "../../api/types";
import { Card, Name } from "../../kit/layout";
import { Members } from "../../kit/members";
import { paths } from "../../model/routes";
import { canLeave } from "../../model/site_access";
import { appText } from "../../text/app";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { LeaveDialog } from "../records/leave";
import { recordsText } from "../records/text";
import type { SectionProps } from "./section";
import { membersText as text } from "./text/access";

export function SiteMembers(props: SectionProps) {
  const client = useClient();
  const [isLeaving, setLeaving] = createSignal(false);
  // If the request fails, the page keeps the former role. The server still enforces the new one.
  const reloadSite = (): void => void client.request<Site>("GET", sitePath(props.site.domain)).then(props.onSite, () => undefined);
  return (
    <>
      <Show when={props.site.team}>
        {(team) => (
          <Card
            title={text.team}
            hint={
              <>
                {text.ownedBy}{" "}
                <strong>
                  <Name>{team().name}</Name>
                </strong>
                . {text.teamHint}
              </>
            }
            actions={
              <Show when={team().role || client.isOperator}>
                <a class="button" href={paths.team(team().id)}>
                  {text.openTeam}
                </a>
              </Show>
            }
          />
        )}
      </Show>
      <Show when={client.rights.isOwner}>
        <Members path={sitePath(props.site.domain)} canManage onOwnRole={reloadSite} />
      </Show>
      <Show when={!client.isOperator && props.site.role}>
        {(role) => (
          <Card
            title={text.access}
            hint={text.role(appText.roles[role()]) + (client.rights.isOwner ? "" : " " + text.ownersManage)}
            actions={
              <Show when={canLeave(client, props.site)}>
                <button type="button" class="destructive" onClick={() => setLeaving(true)}>
                  {recordsText.leave.confirm}
                </button>
              </Show>
            }
          />
        )}
      </Show>
      <Show when={isLeaving()}>
        <LeaveDialog site={props.site} onClose={() => setLeaving(false)} />
      </Show>
    </>
  );
}
