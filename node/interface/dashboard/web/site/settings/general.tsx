// The names, the time zone and the currency of a site, and pausing it.

import { createEffect, createSignal, on } from "solid-js";
import { sitePath } from "../../api/client";
import type { Site } from "../../api/types";
import { FormDialog } from "../../kit/confirm";
import { CurrencySelect } from "../../kit/currency";
import { Field } from "../../kit/fields";
import { Form } from "../../kit/form";
import { Card, Notice } from "../../kit/layout";
import { TimeZoneSelect } from "../../kit/time_zone";
import { formatShare } from "../../model/format";
import { appText } from "../../text/app";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { DomainProof } from "./domain_proof";
import { createGenerations, isZoneChange } from "./generations";
import { createDraft, ListSetting, type SectionProps, SwitchSetting } from "./section";
import { generalText as text } from "./text/tracking";

export function General(props: SectionProps) {
  const client = useClient();
  const [newDomain, setNewDomain] = createSignal<string | null>(null);
  return (
    <>
      <Card
        title={text.domain.title}
        hint={props.site.domain}
        actions={
          <Show when={client.rights.canControl}>
            <button type="button" onClick={() => setNewDomain(props.site.domain)}>
              {text.domain.change}
            </button>
          </Show>
        }
      >
        <ListSetting
          {...props}
          name="aliases"
          text={text.aliases}
          example={"shop." + props.site.domain}
          isForOwners={!client.rights.canControl}
        />
      </Card>
      <Show when={props.site.team?.role === "owner"}>
        <DomainProof {...props} />
      </Show>
      <TimeZone {...props} />
      <Currency {...props} />
      <Card title={text.pause.title}>
        <SwitchSetting {...props} name="paused" text={text.pause} />
      </Card>
      <Show when={newDomain() !== null}>
        <FormDialog
          title={text.domain.change}
          submit={text.domain.change}
          onSubmit={() => props.save({ domain: newDomain()?.trim() ?? "" })}
          onClose={() => setNewDomain(null)}
        >
          <Field
            label={text.domain.label}
            hint={text.domain.hint}
            value={newDomain() ?? ""}
            onInput={setNewDomain}
            inputmode="url"
            autocomplete="off"
            autocapitalize="none"
            required
            autofocus
          />
        </FormDialog>
      </Show>
    </>
  );
}

function TimeZone(props: SectionProps) {
  const client = useClient();
  const [zone, setZone] = createDraft(() => props.site.timezone);
  const generations = createGenerations(() => props.site.domain);
  const isChanging = (): boolean => isZoneChange(generations.value());
  // The site gets its new zone when its history has been counted again.
  const reloadSite = (): Promise<void> => client.request<Site>("GET", sitePath(props.site.domain)).then(props.onSite, () => undefined);
  createEffect(on(isChanging, (isNow, was) => was && !isNow && void reloadSite()));
  const save = async (): Promise<void> => {
    await props.save({ timezone: zone() });
    // A short history can be complete before the first poll.
    generations.set(await generations.fetch());
    await reloadSite();
  };
  return (
    <Card title={text.zone.title} hint={text.zone.hint}>
      <Show when={isChanging()}>
        <Notice>{text.zone.changing(formatShare(generations.value()?.next?.progress ?? 1, 1), props.site.timezone)}</Notice>
      </Show>
      <Form submit={appText.save} done={appText.saved} onSubmit={save}>
        <div class="control" data-unchanged={zone() === props.site.timezone}>
          <TimeZoneSelect label={text.zone.label} value={zone()} onChange={setZone} />
        </div>
      </Form>
    </Card>
  );
}

function Currency(props: SectionProps) {
  const stored = (): string => props.site.currency ?? "";
  const [currency, setCurrency] = createDraft(stored);
  return (
    <Card title={text.currency.title} hint={text.currency.hint}>
      <Form submit={appText.save} done={appText.saved} onSubmit={() => props.save({ currency: currency() })}>
        <div class="control" data-unchanged={currency() === stored()}>
          <CurrencySelect label={text.currency.label} none={text.currency.none} value={currency()} onChange={setCurrency} />
        </div>
      </Form>
    </Card>
  );
}
