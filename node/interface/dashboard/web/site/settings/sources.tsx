// The sources of a site: the ids by which the clients of other analytics products name it.

import { createMemo, createSignal, For } from "solid-js";
import type { NewSource, SourceDocument, SourcePatch, SourceVendor } from "../../api/generated";
import { FormDialog } from "../../kit/confirm";
import { CopyField } from "../../kit/copy";
import { Field, Select, Toggle } from "../../kit/fields";
import { Card, Name, Notice, Tag } from "../../kit/layout";
import { Item } from "../../kit/paged";
import { plainName } from "../../model/names";
import { paths } from "../../model/routes";
import { appText } from "../../text/app";
import { Show } from "../../view/conditional";
import { Prose } from "../../view/prose";
import { createRecords } from "../../view/records";
import { RecordList, RemoveButton } from "../records/record_list";
import type { SectionProps } from "./section";
import { sourcesText as text, vendorNames, vendorsText } from "./text/sources";

const vendorOptions = Object.entries(vendorNames).map(([value, label]) => ({ value: value as SourceVendor, label }));
/** Browsers must neither correct an id or a secret nor fill in a saved login. */
const verbatim = { autocomplete: "off", autocapitalize: "none", spellcheck: false } as const;

const nameOf = (source: SourceDocument): string => `${vendorNames[source.vendor]} ${plainName(source.public_id)}`;

export default function Sources(props: SectionProps) {
  const domain = createMemo(() => props.site.domain);
  const sources = createRecords(domain, "sources");
  const [isAdding, setAdding] = createSignal(false);
  const [addedId, setAddedId] = createSignal<number>();
  const lacksCurrency = (): boolean => !props.site.currency && sources.list().some(({ vendor }) => vendor === "matomo");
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
      <Show when={lacksCurrency()}>
        <Notice tone="warning" action={<a href={paths.settings(domain(), "general")}>{text.chooseCurrency}</a>}>
          {text.noCurrency}
        </Notice>
      </Show>
      <div class="sources">
        <RecordList records={sources} empty={text.none}>
          {(source) => (
            <SourceItem
              source={source()}
              isNew={source().id === addedId()}
              onChange={(patch) => sources.change(source().id, patch)}
              onRemove={() => sources.remove(source().id)}
            />
          )}
        </RecordList>
      </div>
      <Show when={isAdding()}>
        <SourceDialog onAdd={async (source) => setAddedId((await sources.save(source)).id)} onClose={() => setAdding(false)} />
      </Show>
    </Card>
  );
}

function SourceItem(props: {
  source: SourceDocument;
  isNew: boolean;
  onChange: (patch: SourcePatch) => Promise<unknown>;
  onRemove: () => Promise<unknown>;
}) {
  const [isEditing, setEditing] = createSignal(false);
  const vendor = () => vendorsText[props.source.vendor];
  const isNew = createMemo(() => props.isNew);
  return (
    <Item
      title={
        <>
          {vendorNames[props.source.vendor]}
          <Show when={props.source.has_secret}>
            <Tag>{text.hasSecret}</Tag>
          </Show>
        </>
      }
      detail={
        <>
          <p>
            {vendor().id}: <Name>{props.source.public_id}</Name>
          </p>
          <Show when={props.source.is_shared}>
            <p>{text.shared}</p>
          </Show>
          <details open={isNew()}>
            <summary>{text.instructions}</summary>
            <div class="fields">
              <Show when={vendor().note}>
                {(note) => (
                  <p>
                    <Prose text={note()} />
                  </p>
                )}
              </Show>
              <For each={props.source.instructions}>{({ client, code }) => <CopyField label={client} value={code} />}</For>
              <Show when={vendor().secretHint}>
                <p>
                  <Prose text={text.placeholder} />
                </p>
              </Show>
            </div>
          </details>
        </>
      }
    >
      <Show when={vendor().secretHint}>
        <button type="button" class="quiet" aria-label={text.secretOf(nameOf(props.source))} onClick={() => setEditing(true)}>
          {text.secret}
        </button>
      </Show>
      <RemoveButton name={nameOf(props.source)} onRemove={props.onRemove}>
        {text.removeHint}
      </RemoveButton>
      <Show when={isEditing()}>
        <SecretDialog source={props.source} onChange={props.onChange} onClose={() => setEditing(false)} />
      </Show>
    </Item>
  );
}

function SourceDialog(props: { onAdd: (source: NewSource) => Promise<unknown>; onClose: () => void }) {
  const [vendor, setVendor] = createSignal<SourceVendor>("ga4");
  const [id, setId] = createSignal("");
  const [secret, setSecret] = createSignal("");
  const vendorText = () => vendorsText[vendor()];
  const add = () =>
    props.onAdd({ vendor: vendor(), public_id: id(), secret: (vendorText().secretHint && secret().trim()) || null }).catch((error) => {
      // The server names the field as the API does.
      if (error instanceof Error) error.message = error.message.replace(/^public_id\b/, vendorText().id);
      throw error;
    });
  return (
    <FormDialog title={text.new} submit={text.add} onSubmit={add} onClose={props.onClose}>
      <Select label={text.vendor} value={vendor()} options={vendorOptions} onChange={setVendor} />
      <Field label={vendorText().id} hint={<Prose text={vendorText().idHint} />} value={id()} onInput={setId} {...verbatim} required />
      <Show when={vendorText().secretHint}>
        {(hint) => (
          <Field
            label={text.optionalSecret}
            hint={<Prose text={`${hint()} ${text.secretEffect}`} />}
            value={secret()}
            onInput={setSecret}
            {...verbatim}
          />
        )}
      </Show>
    </FormDialog>
  );
}

function SecretDialog(props: { source: SourceDocument; onChange: (patch: SourcePatch) => Promise<unknown>; onClose: () => void }) {
  const [secret, setSecret] = createSignal("");
  const [isRemoving, setRemoving] = createSignal(false);
  const hint = (): string =>
    `${vendorsText[props.source.vendor].secretHint} ${props.source.has_secret ? text.replaces : text.secretEffect}`;
  return (
    <FormDialog
      title={text.secretOf(plainName(props.source.public_id))}
      submit={appText.save}
      onSubmit={() => props.onChange({ secret: isRemoving() ? null : secret() })}
      onClose={props.onClose}
    >
      <Field
        label={text.newSecret}
        hint={<Prose text={hint()} />}
        value={secret()}
        onInput={setSecret}
        disabled={isRemoving()}
        {...verbatim}
        required
        autofocus
      />
      <Show when={props.source.has_secret}>
        <Toggle label={text.removeSecret} checked={isRemoving()} onChange={setRemoving} />
      </Show>
    </FormDialog>
  );
}
