// Creates, limits and revokes the shared links of a site.

import { createSignal } from "solid-js";
import { sitePath } from "../../api/client";
import type { GuestScope } from "../../api/generated";
import type { SharedLink, Site } from "../../api/types";
import { useSiteReload } from "../../app/site_reload";
import { CopyField } from "../../kit/copy";
import { Field, Select } from "../../kit/fields";
import { Form } from "../../kit/form";
import { Name, Tag } from "../../kit/layout";
import { Item } from "../../kit/paged";
import { plainName } from "../../model/names";
import { embedCode } from "../../model/snippets";
import { formatDate } from "../../model/times";
import { appText } from "../../text/app";
import { Show } from "../../view/conditional";
import { createRecords } from "../../view/records";
import { useClient } from "../../view/session";
import { RecordList, RemoveButton } from "./record_list";
import { defaultScope, describeScope, ScopeDialog, ScopeFields } from "./scope";
import { scopeText } from "./scope_text";
import { recordsText } from "./text";

const text = recordsText.links;

/** The choices for the days until a link or key expires. An empty value means never. */
export const expiryOptions = ["", "7", "30", "90", "365"].map((value) => ({ value, label: value ? text.inDays(value) : text.never }));

export const expiryLabel = (expires: string | null): string =>
  expires ? (Date.parse(expires) <= Date.now() ? text.expired : text.expires)(formatDate(expires)) : text.neverExpires;

export function SharedLinks(props: { site: Site }) {
  const client = useClient();
  const reloadSite = useSiteReload();
  const segments = createRecords(() => props.site.domain, "segments");
  const links = createRecords(() => props.site.domain, "links");
  const [name, setName] = createSignal("");
  const [expiry, setExpiry] = createSignal("");
  const [password, setPassword] = createSignal("");
  const [created, setCreated] = createSignal<SharedLink | null>(null);
  const [scope, setScope] = createSignal(defaultScope);
  const [edited, setEdited] = createSignal<SharedLink | null>(null);
  const create = async (): Promise<void> => {
    const link = { name: name().trim(), ...(expiry() && { expires_days: Number(expiry()) }), ...(password() && { password: password() }) };
    // Older nodes reject a scope, so the default one is not sent.
    setCreated(await links.save({ ...link, ...(scope() !== defaultScope && { scope: scope() }) }));
    setName("");
    setPassword("");
  };
  const revoke = async ({ id }: SharedLink): Promise<void> => {
    await links.remove(id);
    if (created()?.id === id) setCreated(null);
    if (props.site.has_unlimited_guests) reloadSite();
  };
  const saveScope = async ({ id }: SharedLink, body: GuestScope): Promise<void> => {
    await client.request("PUT", `${sitePath(props.site.domain)}/links/${id}/scope`, { body });
    links.reload();
    if (props.site.has_unlimited_guests) reloadSite();
  };
  const editVerb = (link: SharedLink): string => (link.scope ? scopeText.change : scopeText.limit);
  const editLabel = (link: SharedLink): string => recordsText.actOn(editVerb(link), plainName(link.name));
  return (
    <div class="fields records-then-form">
      <RecordList records={links} empty={text.none}>
        {(link) => (
          <Item
            title={
              <>
                <Name>{link().name}</Name>
                <Show when={link().has_password}>
                  <Tag>{text.protected}</Tag>
                </Show>
                <Show when={!link().scope}>
                  <Tag tone="warning">{scopeText.unlimited}</Tag>
                </Show>
              </>
            }
            detail={
              <>
                <p>
                  <Show when={link().scope} fallback={scopeText.unlimitedHint}>
                    {(scope) => <>{describeScope(scope(), segments)}</>}
                  </Show>
                </p>
                <p>{expiryLabel(link().expires)}</p>
              </>
            }
          >
            <button type="button" class="quiet" aria-label={editLabel(link())} onClick={() => setEdited(link())}>
              {editVerb(link())}
            </button>
            <RemoveButton name={link().name} verb={recordsText.revoke} onRemove={() => revoke(link())}>
              {text.revokeHint}
            </RemoveButton>
          </Item>
        )}
      </RecordList>
      <Show when={created()?.url}>
        {(url) => (
          <div class="fields" role="status">
            <CopyField label={text.link} value={url()} hint={text.shownOnce} />
            <Show when={props.site.embed_origins?.length}>
              <CopyField label={text.embedCode} value={embedCode(url(), props.site.domain)} />
            </Show>
          </div>
        )}
      </Show>
      <Form submit={text.create} onSubmit={create} disabled={!name().trim()}>
        <div class="field-grid">
          <Field label={text.name} value={name()} onInput={setName} autocomplete="off" required />
          <Select label={text.expiry} value={expiry()} options={expiryOptions} onChange={setExpiry} />
          <Field
            label={text.password}
            hint={text.passwordHint}
            type="password"
            value={password()}
            onInput={setPassword}
            autocomplete="new-password"
            minlength={8}
            maxlength={256}
          />
        </div>
        <details>
          <summary>
            {scopeText.title}: {describeScope(scope(), segments)}
          </summary>
          <div class="fields">
            <ScopeFields scope={scope()} segments={segments} onChange={setScope} />
          </div>
        </details>
      </Form>
      <Show when={edited()} keyed>
        {(link) => (
          <ScopeDialog
            title={editLabel(link)}
            hint={scopeText.changeHint}
            submit={appText.save}
            scope={link.scope}
            segments={segments}
            onSave={(scope) => saveScope(link, scope)}
            onClose={() => setEdited(null)}
          />
        )}
      </Show>
    </div>
  );
}
