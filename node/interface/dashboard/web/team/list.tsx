// The list of the caller's teams, and of the sites in which the caller has a role without a team.

import { createSignal } from "solid-js";
import { sitePath } from "../api/client";
import type { SiteList, TeamDocument, TeamPage } from "../api/generated";
import { navigate } from "../app/router";
import { ConfirmButton, FormDialog } from "../kit/confirm";
import { Field } from "../kit/fields";
import { Card, Name, Page } from "../kit/layout";
import { createPaged, Item, PagedList } from "../kit/paged";
import { paths } from "../model/routes";
import { appText } from "../text/app";
import { Show } from "../view/conditional";
import { useClient } from "../view/session";
import { teamText as text } from "./text";

export default function Teams() {
  const client = useClient();
  return (
    <Page title={appText.nav.teams} hint={text.hint} narrow>
      <TeamList scope="yours" />
      <Show when={!client.isOperator}>
        <SharedSites />
      </Show>
    </Page>
  );
}

/** Only an operator can list `all` teams. */
export function TeamList(props: { scope: "yours" | "all" }) {
  const client = useClient();
  const [isCreating, setCreating] = createSignal(false);
  const [name, setName] = createSignal("");
  const list = createPaged(async ({ search, after }, signal) => {
    // For an operator, even an empty `search` selects all teams.
    const query = new URLSearchParams({
      ...((search || props.scope === "all") && { search }),
      ...(after !== null && { after: String(after) }),
    });
    const page = await client.request<TeamPage>("GET", `/api/v1/teams?${query}`, { signal });
    return { items: page.teams, next: page.next };
  });
  const create = async (): Promise<void> => {
    const team = await client.request<TeamDocument>("POST", "/api/v1/teams", { body: { name: name().trim() } });
    navigate(paths.team(team.id, "members"));
  };
  return (
    <Card
      title={text[props.scope]}
      actions={
        <button type="button" class="primary" onClick={() => setCreating(true)}>
          {text.create}
        </button>
      }
    >
      <PagedList list={list} empty={text.none} search={client.isOperator && props.scope === "yours" ? "" : text.search}>
        {(team) => (
          <Item
            title={
              <a href={paths.team(team.id)}>
                <Name>{team.name}</Name>
              </a>
            }
          >
            <Show when={team.role}>{(role) => <span class="muted">{appText.roles[role()]}</span>}</Show>
          </Item>
        )}
      </PagedList>
      <Show when={isCreating()}>
        <FormDialog title={text.create} submit={text.create} onSubmit={create} onClose={() => setCreating(false)}>
          <Field label={text.name} value={name()} onInput={setName} autocomplete="organization" maxlength={120} required autofocus />
        </FormDialog>
      </Show>
    </Card>
  );
}

function SharedSites() {
  const client = useClient();
  const list = createPaged(async (query, signal) => {
    const page = await client.request<SiteList>("GET", "/api/v1/sites", { query: { ...query, limit: 100 }, signal });
    return { items: page.sites.filter((site) => !site.team?.role), next: page.next };
  });
  return (
    <Card title={text.shared} hint={text.sharedHint}>
      <PagedList list={list} empty={list.hasMore() ? text.noSharedYet : text.noShared} search={appText.sites.search}>
        {(site) => (
          <Item title={<a href={paths.site(site.domain)}>{site.domain}</a>} detail={site.role && appText.roles[site.role]}>
            <ConfirmButton
              quiet
              button={text.leaveSite}
              label={text.leaveSiteLabel(site.domain)}
              title={text.leaveSiteLabel(site.domain)}
              confirm={text.leaveSite}
              onConfirm={() => client.request("DELETE", `${sitePath(site.domain)}/membership`).then(list.reload)}
            >
              <p>{text.leaveSiteHint}</p>
            </ConfirmButton>
          </Item>
        )}
      </PagedList>
    </Card>
  );
}
