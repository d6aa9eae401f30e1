// The default quota, and the quota and suspension of single sites.

import { createMemo, createSignal, For, type JSX } from "solid-js";
import { sitePath } from "../api/client";
import type { QuotaDocument, QuotaLimits, SiteList } from "../api/generated";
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
import { Show } from "../view/conditional";
import { useClient } from "../view/session";
import { adminText } from "./text";

const { quotas: text } = adminText;

type Limit = keyof typeof text.limits;

const limits = Object.keys(text.limits) as Limit[];
/** The limits after these are folded away. */
const mainLimits = 4;

export function Quotas() {
  const site = createMemo(() => url().searchParams.get("site"));
  return (
    <Show
      when={site()}
      keyed
      fallback={
        <>
          <Quota domain={null} />
          <Sites />
        </>
      }
    >
      {(domain) => <Quota domain={domain} />}
    </Show>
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

/** Without a `domain`, this edits the default quota. */
function Quota(props: { domain: string | null }) {
  const client = useClient();
  const { domain } = props;
  const path = domain ? `${sitePath(domain)}/quota` : "/api/v1/quota";
  const load = createLoad((signal) => client.request<QuotaDocument>("GET", path, { signal }));
  const save = async (body: QuotaLimits): Promise<void> => load.set(await client.request<QuotaDocument>("PATCH", path, { body }));
  const isSuspended = (): boolean => load.value()?.limits.suspended === true;
  return (
    <>
      <Show when={isSuspended()}>
        <Notice tone="warning" action={<ActionButton onClick={() => save({ suspended: false })}>{text.resume}</ActionButton>}>
          {domain ? text.isSuspended : text.allSuspended}
        </Notice>
      </Show>
      <Card
        title={domain ? text.ofSite(domain) : text.defaults}
        hint={domain ? text.siteHint : text.defaultsHint}
        actions={
          domain && (
            <a class="button" href={paths.admin("quotas")}>
              {text.back}
            </a>
          )
        }
      >
        <Loaded load={load}>{(quota) => <QuotaForm quota={quota()} onSave={save} />}</Loaded>
      </Card>
      <Show when={domain && load.value() && !isSuspended()}>
        <Card title={text.suspend} hint={text.suspendHint} destructive>
          <div class="actions">
            <ConfirmButton button={text.suspend} title={text.suspend} confirm={text.suspend} onConfirm={() => save({ suspended: true })}>
              <p>{text.suspendHint}</p>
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
    // A site whose own limit is removed inherits the default, which may be shorter.
    if (days === null) days = (await client.request<QuotaDocument>("GET", "/api/v1/quota")).limits.retention_days;
    if (days && (!before || days < before)) setShorterDays(days);
    else await save();
  };
  const placeholder = (limit: Limit): string => {
    const value = props.quota.overrides[limit] == null ? props.quota.limits[limit] : null;
    return value == null ? text.inherited : value === 0 ? text.unlimited : formatValue(value);
  };
  const Limits = (group: { limits: Limit[]; children?: JSX.Element }) => (
    <div class="quota-limits">
      <For each={group.limits}>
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
