// The access keys of a site.

import { createMemo, createSignal } from "solid-js";
import type { CreatedKey, KeyDocument, KeyPage, NewApiKey } from "../../api/generated";
import { FormDialog } from "../../kit/confirm";
import { CopyField } from "../../kit/copy";
import { Field, Select } from "../../kit/fields";
import { Card, Name, Tag } from "../../kit/layout";
import { createPaged, Item, PagedList } from "../../kit/paged";
import { formatDate } from "../../model/times";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { expiryLabel, expiryOptions } from "../records/links";
import { RemoveButton } from "../records/record_list";
import { recordsText } from "../records/text";
import type { SectionProps } from "./section";
import { keysText as text } from "./text/access";

const keysPerPage = 25;

type Scope = keyof typeof text.scopes;

const scopeOptions = (["write", "read", "admin"] as const).map((value) => ({ value, label: text.scopes[value] }));

export function Keys(props: SectionProps) {
  const client = useClient();
  const domain = createMemo(() => props.site.domain);
  const [isAdding, setAdding] = createSignal(false);
  const [created, setCreated] = createSignal<CreatedKey | null>(null);
  const keys = createPaged(async ({ after }, signal) => {
    const page = await client.request<KeyPage>("GET", "/api/v1/keys", { query: { site: domain(), after, limit: keysPerPage }, signal });
    return { items: page.keys, next: page.next };
  });
  const add = async (key: NewApiKey): Promise<void> => {
    setCreated(await client.request<CreatedKey>("POST", "/api/v1/keys", { body: { ...key, site: domain() } }));
    keys.reload();
  };
  const revoke = async ({ id }: KeyDocument): Promise<void> => {
    await client.request("DELETE", `/api/v1/keys/${id}`);
    // The keys that this one created are revoked with it.
    keys.update((all) => all.map((key) => (key.id === id || key.parent === id ? { ...key, revoked: true } : key)));
    if (created()?.id === id) setCreated(null);
  };
  const nameOf = (key: KeyDocument): string => key.name || text.unnamed(key.id);
  return (
    <Card
      title={text.title}
      hint={text.hint}
      actions={
        <button type="button" onClick={() => setAdding(true)}>
          {text.new}
        </button>
      }
    >
      <Show when={created()}>
        {(key) => (
          <div role="status">
            <CopyField label={text.secret} value={key().secret} hint={text.shownOnce} />
          </div>
        )}
      </Show>
      <PagedList list={keys} empty={text.none}>
        {(key) => (
          <Item
            title={
              <>
                <Name>{nameOf(key)}</Name>
                <Show when={key.revoked}>
                  <Tag>{text.revoked}</Tag>
                </Show>
              </>
            }
            detail={[
              text.scopes[key.scope as Scope],
              key.last_used ? text.lastUsed(formatDate(key.last_used)) : text.created(formatDate(key.created)),
              ...(key.revoked ? [] : [expiryLabel(key.expires)]),
            ].join(" · ")}
          >
            <Show when={!key.revoked}>
              <RemoveButton name={nameOf(key)} verb={recordsText.revoke} onRemove={() => revoke(key)}>
                {text.revokeHint}
              </RemoveButton>
            </Show>
          </Item>
        )}
      </PagedList>
      <Show when={isAdding()}>
        <KeyDialog onAdd={add} onClose={() => setAdding(false)} />
      </Show>
    </Card>
  );
}

function KeyDialog(props: { onAdd: (key: NewApiKey) => Promise<void>; onClose: () => void }) {
  const [name, setName] = createSignal("");
  const [scope, setScope] = createSignal<Scope>("write");
  const [expiry, setExpiry] = createSignal("");
  return (
    <FormDialog
      title={text.new}
      submit={text.create}
      onSubmit={() => props.onAdd({ name: name().trim(), scope: scope(), expires_days: expiry() ? Number(expiry()) : null })}
      onClose={props.onClose}
    >
      <Field label={text.name} value={name()} onInput={setName} autocomplete="off" required autofocus />
      <Select label={text.scope} hint={text.scopeHints[scope()]} value={scope()} options={scopeOptions} onChange={setScope} />
      <Select label={recordsText.links.expiry} value={expiry()} options={expiryOptions} onChange={setExpiry} />
    </FormDialog>
  );
}
