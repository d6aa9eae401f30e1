// Transfers a site to another team or person. The section ends with the deletion of the site.

import { createSignal } from "solid-js";
import { sitePath } from "../../api/client";
import type { HoldingKind, InvitationDocument, NewInvitation, TeamDocument, TeamPage } from "../../api/generated";
import { signInOptions } from "../../api/sign_in";
import type { Site } from "../../api/types";
import { navigate } from "../../app/router";
import { CopyField } from "../../kit/copy";
import { Field } from "../../kit/fields";
import { HoldingsDialog } from "../../kit/holdings";
import { Card, Name, Notice } from "../../kit/layout";
import { createLoad } from "../../kit/load";
import { createPaged, Item, PagedList, SearchField } from "../../kit/paged";
import { plainName } from "../../model/names";
import { paths } from "../../model/routes";
import { canTransfer } from "../../model/site_access";
import { language } from "../../text/language";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { recordsText } from "../records/text";
import { Deletion } from "./deletion";
import type { SectionProps } from "./section";
import { ownershipText as text } from "./text/access";

const transferPath = (site: Site): string => `${sitePath(site.domain)}/transfer`;

export function Ownership(props: SectionProps) {
  const client = useClient();
  return (
    <>
      <Show when={canTransfer(client, props.site)} fallback={<Card title={text.teams.title} hint={text.forTeamOwners} />}>
        <MoveToTeam {...props} />
        <HandOver {...props} />
      </Show>
      <Deletion domain={props.site.domain} />
    </>
  );
}

function MoveToTeam(props: SectionProps) {
  const client = useClient();
  const [movedTo, setMovedTo] = createSignal<string | null>(null);
  const [target, setTarget] = createSignal<TeamDocument | null>(null);
  const teams = createPaged(async (query, signal) => {
    const current = props.site.team?.id;
    const page = await client.request<TeamPage>("GET", "/api/v1/teams", { query, signal });
    return { items: page.teams.filter(({ id, role }) => id !== current && (client.isOperator || role !== "viewer")), next: page.next };
  });
  const move = async (team: number, keep: HoldingKind[]): Promise<void> => {
    const site = await client.request<Site>("POST", transferPath(props.site), { body: { team, ...(keep.length > 0 && { keep }) } });
    setTarget(null);
    setMovedTo(site.team?.name ?? null);
    props.onSite(site);
    // An editor of the new team is no longer an owner of the site.
    if (!client.rights.isOwner) navigate(paths.settings(site.domain, "members"), { replace: true });
  };
  return (
    <Card title={text.teams.title} hint={text.teams.hint}>
      <Show when={movedTo()}>{(name) => <Notice tone="success">{text.teams.moved(plainName(name()))}</Notice>}</Show>
      {/* An operator's search includes all teams, so the field must be there even if the list is short. */}
      <Show when={client.isOperator}>
        <SearchField label={text.teams.search} list={teams} />
      </Show>
      <PagedList list={teams} empty={text.teams.none} {...(!client.isOperator && { search: text.teams.search })}>
        {(team) => (
          <Item title={<Name>{team.name}</Name>}>
            <button
              type="button"
              class="quiet"
              aria-label={recordsText.actOn(text.teams.move, plainName(team.name))}
              onClick={() => setTarget(team)}
            >
              {text.teams.move}
            </button>
          </Item>
        )}
      </PagedList>
      <Show when={target()} keyed>
        {(team) => (
          <HoldingsDialog
            title={text.teams.confirmTitle(plainName(team.name))}
            submit={text.teams.confirm}
            path={transferPath(props.site)}
            team={team.id}
            detail="person"
            onSubmit={(keep) => move(team.id, keep)}
            onClose={() => setTarget(null)}
          >
            <p>{text.teams.warning}</p>
          </HoldingsDialog>
        )}
      </Show>
    </Card>
  );
}

function HandOver(props: SectionProps) {
  const client = useClient();
  const options = createLoad(signInOptions);
  const [email, setEmail] = createSignal<string | null>(null);
  const [created, setCreated] = createSignal<InvitationDocument | null>(null);
  const invite = async (): Promise<void> => {
    const body: NewInvitation = { role: "owner", transfer: true, language, email: email()?.trim() || null };
    setCreated(await client.request<InvitationDocument>("POST", `${sitePath(props.site.domain)}/invitations`, { body }));
  };
  return (
    <Card
      title={text.person.title}
      hint={text.person.hint}
      actions={
        <button type="button" onClick={() => setEmail("")}>
          {text.person.start}
        </button>
      }
    >
      <Show when={created()}>
        {(invitation) => (
          <Show when={invitation().url} fallback={<Notice tone="success">{text.person.sent(invitation().email ?? "")}</Notice>}>
            {(url) => (
              <div role="status">
                <CopyField label={text.person.link} value={url()} hint={text.person.linkHint} />
              </div>
            )}
          </Show>
        )}
      </Show>
      <Show when={email() !== null}>
        <HoldingsDialog
          title={text.person.title}
          submit={email() ? text.person.send : text.person.createLink}
          path={transferPath(props.site)}
          detail="person"
          isFixed
          onSubmit={invite}
          onClose={() => setEmail(null)}
        >
          <p>{text.person.warning}</p>
          <Show when={options.value()?.mail}>
            <Field
              label={text.person.email}
              hint={text.person.emailHint}
              type="email"
              value={email() ?? ""}
              onInput={setEmail}
              autocomplete="off"
            />
          </Show>
        </HoldingsDialog>
      </Show>
    </Card>
  );
}
