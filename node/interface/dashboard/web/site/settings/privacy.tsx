// Consent, retention and the erasure of a person.

import { createSignal } from "solid-js";
import { Confirm } from "../../kit/confirm";
import { Field } from "../../kit/fields";
import { Form } from "../../kit/form";
import { Card } from "../../kit/layout";
import { appText } from "../../text/app";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { Erasures } from "./erasures";
import { createKeepsVisits, KeptVisits } from "./kept_visits";
import { createDraft, type SectionProps, SwitchSetting } from "./section";
import { privacyText as text } from "./text/privacy";
import { sectionsText } from "./text/sections";

export function Privacy(props: SectionProps) {
  const client = useClient();
  const keepsVisits = createKeepsVisits(() => props.site);
  return (
    <>
      <Card title={text.collection} hint={text.collectionHint}>
        <SwitchSetting {...props} name="require_consent" text={text.consent} />
        <SwitchSetting {...props} name="obey_do_not_track" text={text.doNotTrack} />
        <SwitchSetting {...props} name="mask_urls" text={text.mask} />
      </Card>
      <Card title={text.retention.title} hint={(keepsVisits() ? text.keptVisits : text.retention).current(props.site.archive_days)}>
        <Show when={keepsVisits()}>
          <KeptVisits {...props} />
        </Show>
        <Show when={client.rights.canControl} fallback={<p class="muted">{sectionsText.forOwners}</p>}>
          <Retention {...props} keepsVisits={keepsVisits()} />
        </Show>
      </Card>
      <Show when={client.rights.canControl}>
        <Erasures site={props.site} />
      </Show>
    </>
  );
}

function Retention(props: SectionProps & { keepsVisits: boolean }) {
  const [draft, setDraft] = createDraft(() => String(props.site.archive_days || ""));
  const [isConfirming, setConfirming] = createSignal(false);
  const days = (): number => Number(draft());
  const isShorter = (): boolean => days() > 0 && days() < (props.site.archive_days || Infinity);
  const save = () => props.save({ archive_days: days() });
  return (
    <>
      <Form
        submit={appText.save}
        done={isShorter() ? undefined : appText.saved}
        onSubmit={async () => (isShorter() ? setConfirming(true) : save())}
      >
        <Field
          label={text.retention.label}
          hint={text.retention.hint}
          type="number"
          min={1}
          data-unchanged={days() === props.site.archive_days}
          value={draft()}
          onInput={setDraft}
        />
      </Form>
      <Show when={isConfirming()}>
        <Confirm
          title={text.retention.confirmTitle(days())}
          confirm={text.retention.confirm}
          onConfirm={save}
          onClose={() => setConfirming(false)}
        >
          <p>{props.keepsVisits ? text.keptVisits.shorterWarning : text.retention.warning}</p>
        </Confirm>
      </Show>
    </>
  );
}
