// Creates and revokes the shared links of a site.

import { createSignal } from "solid-js";
import type { SharedLink, Site } from "../../api/types";
import { CopyField } from "../../kit/copy";
import { Field, Select } from "../../kit/fields";
import { Form } from "../../kit/form";
import { Name, Tag } from "../../kit/layout";
import { Item } from "../../kit/paged";
import { embedCode } from "../../model/snippets";
import { formatDate } from "../../model/times";
import { Show } from "../../view/conditional";
import { createRecords } from "../../view/records";
import { RecordList, RemoveButton } from "./record_list";
import { recordsText } from "./text";

const text = recordsText.links;

/** The choices for the days until a link or key expires. An empty value means never. */
export const expiryOptions = ["", "7", "30", "90", "365"].map((value) => ({ value, label: value ? text.inDays(value) : text.never }));

export const expiryLabel = (expires: string | null): string =>
  expires ? (Date.parse(expires) <= Date.now() ? text.expired : text.expires)(formatDate(expires)) : text.neverExpires;

export function SharedLinks(props: { site: Site }) {
  const links = createRecords(() => props.site.domain, "links");
  const [name, setName] = createSignal("");
  const [expiry, setExpiry] = createSignal("");
  const [password, setPassword] = createSignal("");
  const [created, setCreated] = createSignal<SharedLink | null>(null);
  const create = async (): Promise<void> => {
    const link = { name: name().trim(), ...(expiry() && { expires_days: Number(expiry()) }), ...(password() && { password: password() }) };
    setCreated(await links.save(link));
    setName("");
    setPassword("");
  };
  const revoke = async ({ id }: SharedLink): Promise<void> => {
    await links.remove(id);
    if (created()?.id === id) setCreated(null);
  };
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
              </>
            }
            detail={expiryLabel(link().expires)}
          >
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
      </Form>
    </div>
  );
}
