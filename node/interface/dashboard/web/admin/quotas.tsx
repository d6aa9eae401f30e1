// The default quota, and the quota and suspension of single teams and sites.

import { createMemo, createSignal, For, type JSX, Switch } from "solid-js";
import { sitePath } from "../api/client";
import type { QuotaDocument, QuotaLimits, SiteDocument, SiteList, TeamDocument } from "../api/generated";
import { url } from "../app/router";
import { Confirm, ConfirmButton } from "../kit/confirm";
import { Field, Select } from "../kit/fields";
import { ActionButton, Form } from "../kit/form";
import { Card, Notice } from "../kit/layout";
import { createLoad, Loaded } from "../kit/load";
import { createPaged, Item, PagedList } from "../kit/paged";
import { formatValue } from "../model/format";
import { plainName } from "../model/names";
import { paths } from "../model/routes";
import { appText } from "../text/app";
import { Match, Show } from "../view/conditional";
import { useClient } from "../view/session";
import { adminText } from "./text";

const { quotas: text } = adminText;

type Limit = keyof typeof text.limits;

const limits = Object.keys(text.limits) as Limit[];
/** The limits after these are folded away. */
const mainLimits = 5;

/** The limits that a single site cannot override. */
const teamLimits: Limit[] = ["sites", "reports", "record_bytes"];

export function Quotas() {
  const site = createMemo(() => url().searchParams.get("site"));
  const team = createMemo(() => Number(url().searchParams.get("team")));
  return (
    <Switch
      fallback={
        <>
          <Quota kind="defaults" path="/api/v1/quota" title={text.defaults} />
          <Teams />
          <Sites />
        </>
      }
    >
      <Match when={site()} keyed>
        {(domain) => <Quota kind="site" site={domain} path={`${sitePath(domain)}/quota`} title={text.ofSite(domain)} />}
      </Match>
      <Match when={team()} keyed>
        {(id) => <TeamQuota path={`/api/v1/teams/${id}`} />}
      </Match>
    </Switch>
  );
}

function TeamQuota(props: { path: string }) {
  const client = useClient();
  const team = createLoad((signal) => client.request<TeamDocument>("GET", props.path, { signal }));
  return (
    <Loaded load={team}>{(team) => <Quota kind="team" path={`${props.path}/quota`} title={text.ofTeam(plainName(team().name))} />}</Loaded>
  );
}

function Teams() {
  return (
    <Card
      title={text.teams}
      hint={text.teamsHint}
      actions={
        <a class="button" href={paths.admin("teams")}>
          {text.chooseTeam}
        </a>
      }
    />
  );
}

function Sites() {
  const client = useClient();
  const list = createPaged(async (query, signal) => {
    const page = await client.request<SiteList>("GET", "/api/v1/sites", { query: { ...query, limit: 10 }, signal });
    return { items: page.sites, next: page.next };
  });
  return (
    <Card title={text.sites} hint={text.sitesHint}>
      <PagedList list={list} empty={text.noSites} search={appText.sites.search}>
        {(site) => <Item title={<a href={paths.quota(site.domain)}>{site.domain}</a>} detail={plainName(site.team?.name ?? "")} />}
      </PagedList>
    </Card>
  );
}

function Quota(props: { kind: "defaults" | "team" | "site"; site?: string; path: string; title: string }) {
  const client = useClient();
  const { kind, path } = props;
  const own = kind === "team" ? text.team : text;
  const load = createLoad((signal) => client.request<QuotaDocument>("GET", path, { signal }));
  const save = async (body: QuotaLimits): Promise<void> => load.set(await client.request<QuotaDocument>("PATCH", path, { body }));
  const isSuspended = (): boolean => load.value()?.limits.suspended === true;
  const ofTeam = createLoad(async (signal) => {
    const site = props.site ? await client.request<SiteDocument>("GET", sitePath(props.site), { signal }) : undefined;
    return site?.team ? client.request<QuotaDocument>("GET", `/api/v1/teams/${site.team.id}/quota`, { signal }) : null;
  });
  const isTeamSuspended = (): boolean => ofTeam.value()?.overrides.suspended === true;
  return (
    <>
      <Show when={isTeamSuspended()}>
        <Notice tone="warning">{text.byTeam}</Notice>
      </Show>
      <Show when={isSuspended() && !isTeamSuspended()}>
        <Notice tone="warning" action={<ActionButton onClick={() => save({ suspended: false })}>{text.resume}</ActionButton>}>
          {kind === "defaults" ? text.allSuspended : own.isSuspended}
        </Notice>
      </Show>
      <Card
        title={props.title}
        hint={{ defaults: text.defaultsHint, team: text.teamHint, site: text.siteHint }[kind]}
        actions={
          kind !== "defaults" && (
            <a class="button" href={paths.admin("quotas")}>
              {text.back}
            </a>
          )
        }
      >
        <Loaded load={load}>{(quota) => <QuotaForm quota={quota()} onSave={save} />}</Loaded>
      </Card>
      <Show when={kind !== "defaults" && load.value() && !isSuspended()}>
        <Card title={own.suspend} hint={own.suspendHint} destructive>
          <div class="actions">
            <ConfirmButton button={own.suspend} title={own.suspend} confirm={own.suspend} onConfirm={() => save({ suspended: true })}>
              <p>{own.suspendHint}</p>
            </ConfirmButton>
          </div>
        </Card>
      </Show>
    </>
  );
}

function QuotaForm(props: { quota: QuotaDocument; onSave: (change: QuotaLimits) => Promise<void> }) {
  /** Only edited limits are sent, so that a concurrent change to another limit is kept. */
  const [edits, setEdits] = createSignal<QuotaLimits>({});
  const client = useClient();
  /** The shorter retention that awaits confirmation. */
  const [shorterDays, setShorterDays] = createSignal(0);
  const [isSaved, setSaved] = createSignal(false);
  const overrides = (): QuotaLimits => ({ ...props.quota.overrides, ...edits() });
  const edit = (change: QuotaLimits): void => void setEdits({ ...edits(), ...change });
  const save = async (): Promise<void> => {
    await props.onSave(edits());
    setEdits({});
    setSaved(true);
  };
  const submit = async (): Promise<void> => {
    const before = props.quota.limits.retention_days;
    let days = edits().retention_days;
    setSaved(false);
    // Without its own limit, a site or team inherits one that may be shorter.
    if (days === null) {
      const team = props.quota.site && (await client.request<SiteDocument>("GET", sitePath(props.quota.site))).team;
      days = (await client.request<QuotaDocument>("GET", team ? `/api/v1/teams/${team.id}/quota` : "/api/v1/quota")).limits.retention_days;
    }
    if (days && (!before || days < before)) setShorterDays(days);
    else await save();
  };
  const placeholder = (limit: Limit): string => {
    const value = props.quota.overrides[limit] == null ? props.quota.limits[limit] : null;
    return value == null ? text.inherited : value === 0 ? text.unlimited : formatValue(value);
  };
  const Limits = (group: { limits: Limit[]; children?: JSX.Element }) => (
    <div class="quota-limits">
      <For each={group.limits.filter((limit) => !props.quota.site || !teamLimits.includes(limit))}>
        {(limit) => (
          <Field
            label={text.limits[limit]}
            type="number"
            min={0}
            step={1}
            placeholder={placeholder(limit)}
            value={String(overrides()[limit] ?? "")}
            onInput={(value) => edit({ [limit]: value === "" ? null : Number(value) })}
          />
        )}
      </For>
      {group.children}
    </div>
  );
  return (
    <>
      <Form submit={appText.save} done={isSaved() ? appText.saved : ""} onSubmit={submit}>
        <Limits limits={limits.slice(0, mainLimits)}>
          <Select
            label={text.claim}
            hint={text.claimHint}
            value={String(overrides().may_claim_domains ?? "")}
            options={[
              { value: "", label: text.inherited },
              { value: "true", label: text.yes },
              { value: "false", label: text.no },
            ]}
            onChange={(value) => edit({ may_claim_domains: value === "" ? null : value === "true" })}
          />
        </Limits>
        <details class="quota-more">
          <summary>{text.advanced}</summary>
          <Limits limits={limits.slice(mainLimits)} />
        </details>
      </Form>
      <Show when={shorterDays()}>
        <Confirm title={text.retentionTitle} confirm={text.retentionConfirm} onConfirm={save} onClose={() => setShorterDays(0)}>
          <p>{text.retentionHint(shorterDays())}</p>
        </Confirm>
      </Show>
    </>
  );
}
