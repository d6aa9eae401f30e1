// The pages of one team: its sites, members, usage and settings.

import { createMemo, createSignal, Switch } from "solid-js";
import { hasStatus } from "../api/client";
import type { SiteList, TeamDocument } from "../api/generated";
import { lazyPage } from "../app/lazy";
import { NoAccess, NotFound, PageFailed } from "../app/messages";
import { navigate } from "../app/router";
import { ConfirmButton } from "../kit/confirm";
import { Field } from "../kit/fields";
import { Form } from "../kit/form";
import { Card, SettingsLayout } from "../kit/layout";
import { createLoad, Loading } from "../kit/load";
import { Members } from "../kit/members";
import { createPaged, Item, PagedList } from "../kit/paged";
import { plainName } from "../model/names";
import { paths } from "../model/routes";
import { appText } from "../text/app";
import { Match, Show } from "../view/conditional";
import { useClient } from "../view/session";
import { teamText as text } from "./text";

const Usage = lazyPage(() => import("./usage"));

const teamPath = (id: number): string => `/api/v1/teams/${id}`;

export default function Team(props: { id: number; section: string }) {
  const client = useClient();
  const id = createMemo(() => props.id);
  const section = (): string => props.section || "sites";
  const sections = createMemo(() =>
    Object.entries(text.sections).map(([name, label]) => ({ id: name, label, href: paths.team(id(), name) })),
  );
  const load = createLoad((signal) =>
    client
      .request<TeamDocument>("GET", teamPath(id()), { signal })
      .catch((error) => (hasStatus(error, 403, 404) ? null : Promise.reject(error))),
  );
  const isOwner = createMemo(() => client.isOperator || load.value()?.role === "owner");
  return (
    <Switch fallback={<NoAccess title={text.notFound} hint={text.notFoundHint} />}>
      <Match when={!sections().some(({ id }) => id === section())}>
        <NotFound />
      </Match>
      <Match when={load.error()}>{(message) => <PageFailed hint={message()} />}</Match>
      <Match when={load.value()?.id === id() && load.value()}>
        {(team) => (
          <SettingsLayout title={plainName(team().name)} sections={sections()} current={section()}>
            <Switch fallback={<Settings team={team()} isOwner={isOwner()} onTeam={load.set} />}>
              <Match when={section() === "sites"}>
                <Sites id={id()} canEdit={isOwner() || team().role === "editor"} />
              </Match>
              <Match when={section() === "usage"}>
                <Usage id={id()} isOwner={isOwner()} />
              </Match>
              <Match when={section() === "members"}>
                <Members path={teamPath(id())} canManage={isOwner()} onOwnRole={load.reload} />
              </Match>
            </Switch>
          </SettingsLayout>
        )}
      </Match>
      <Match when={load.isLoading()}>
        <Loading />
      </Match>
    </Switch>
  );
}

function Sites(props: { id: number; canEdit: boolean }) {
  const client = useClient();
  const list = createPaged(async (query, signal) => {
    const page = await client.request<SiteList>("GET", `${teamPath(props.id)}/sites`, { query: { ...query, limit: 50 }, signal });
    return { items: page.sites, next: page.next };
  });
  return (
    <Card
      title={text.sections.sites}
      actions={
        <Show when={props.canEdit}>
          <a class="button primary" href={`${paths.newSite}?team=${props.id}`}>
            {appText.nav.addSite}
          </a>
        </Show>
      }
    >
      <PagedList list={list} empty={text.noSites} search={appText.sites.search}>
        {(site) => (
          <Item title={<a href={paths.site(site.domain)}>{site.domain}</a>} detail={site.timezone}>
            <Show when={props.canEdit}>
              <a class="button" href={paths.settings(site.domain)} aria-label={text.settingsOf(site.domain)}>
                {appText.nav.settings}
              </a>
            </Show>
          </Item>
        )}
      </PagedList>
    </Card>
  );
}

function Settings(props: { team: TeamDocument; isOwner: boolean; onTeam: (team: TeamDocument) => void }) {
  const client = useClient();
  const [name, setName] = createSignal(props.team.name);
  const rename = async (): Promise<void> =>
    props.onTeam(await client.request("PATCH", teamPath(props.team.id), { body: { name: name().trim() } }));
  const remove = async (suffix: string): Promise<void> => {
    await client.request("DELETE", teamPath(props.team.id) + suffix);
    navigate(props.team.role ? paths.teams : paths.admin("teams"), { replace: true });
  };
  return (
    <>
      <Show when={props.isOwner}>
        <Card title={text.general}>
          <Form submit={appText.save} done={appText.saved} onSubmit={rename}>
            <Field label={text.name} value={name()} onInput={setName} autocomplete="organization" maxlength={120} required />
          </Form>
        </Card>
      </Show>
      <Show when={props.team.role}>
        <Card title={text.leave} hint={text.leaveHint}>
          <div class="actions">
            <ConfirmButton button={text.leave} title={text.leave} confirm={text.leave} onConfirm={() => remove("/membership")}>
              <p>{text.leaveHint}</p>
            </ConfirmButton>
          </div>
        </Card>
      </Show>
      <Show when={props.isOwner}>
        <Card title={text.delete} hint={text.deleteHint} destructive>
          <div class="actions">
            <ConfirmButton button={text.delete} title={text.delete} confirm={text.delete} onConfirm={() => remove("")}>
              <p>{text.deleteHint}</p>
            </ConfirmButton>
          </div>
        </Card>
      </Show>
    </>
  );
}
