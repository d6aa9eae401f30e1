// Shared links, the public dashboard and the embedded view.

import { createSignal } from "solid-js";
import type { GuestScope } from "../../api/generated";
import { CopyField } from "../../kit/copy";
import { Toggle } from "../../kit/fields";
import { Card, Notice } from "../../kit/layout";
import { paths } from "../../model/routes";
import { embedCode } from "../../model/snippets";
import { appText } from "../../text/app";
import { Show } from "../../view/conditional";
import { createRecords } from "../../view/records";
import { useClient } from "../../view/session";
import { SharedLinks } from "../records/links";
import { defaultScope, describeScope, ScopeDialog } from "../records/scope";
import { scopeText } from "../records/scope_text";
import { recordsText } from "../records/text";
import { ListSetting, type SectionProps } from "./section";
import { sharingText as text } from "./text/access";
import { sectionsText } from "./text/sections";

export function Sharing(props: SectionProps) {
  const client = useClient();
  const [isConfirming, setConfirming] = createSignal(false);
  const [isEditing, setEditing] = createSignal(false);
  const segments = createRecords(() => props.site.domain, "segments");
  // Older nodes reject a scope, so the default one is not sent.
  const publish = (scope: GuestScope) => props.save({ public: true, ...(scope !== defaultScope && { public_scope: scope }) });
  const address = (): string => location.origin + paths.site(props.site.domain);
  return (
    <>
      <Card title={recordsText.links.title} hint={recordsText.links.hint}>
        <SharedLinks site={props.site} />
      </Card>
      <Card title={text.public.title}>
        <Toggle
          label={text.public.label}
          hint={text.public.hint + (client.rights.canControl ? "" : " " + sectionsText.forOwners)}
          checked={props.site.public ?? false}
          disabled={!client.rights.canControl}
          onChange={(isPublic) => (isPublic ? setConfirming(true) : props.save({ public: false }))}
        />
        <Show when={props.site.public}>
          <CopyField label={text.public.address} value={address()} />
          <Notice
            tone={props.site.public_scope ? "info" : "warning"}
            action={
              client.rights.canControl && (
                <button type="button" onClick={() => setEditing(true)}>
                  {props.site.public_scope ? scopeText.change : scopeText.limit}
                </button>
              )
            }
          >
            {props.site.public_scope ? `${scopeText.title}: ${describeScope(props.site.public_scope, segments)}` : scopeText.unlimitedHint}
          </Notice>
        </Show>
      </Card>
      <Card title={text.embed.title} hint={text.embed.intro}>
        <ListSetting
          {...props}
          name="embed_origins"
          text={text.embed}
          example="https://example.com"
          isForOwners={!client.rights.canControl}
        />
        <Show when={props.site.embed_origins?.length}>
          <Show when={props.site.public} fallback={<Notice>{text.embed.needsLink}</Notice>}>
            <CopyField label={text.embed.code} value={embedCode(address(), props.site.domain)} />
          </Show>
        </Show>
      </Card>
      <Show when={isConfirming()}>
        <ScopeDialog
          title={text.public.confirmTitle}
          hint={text.public.warning}
          submit={text.public.confirm}
          scope={props.site.public_scope}
          segments={segments}
          onSave={publish}
          onClose={() => setConfirming(false)}
        />
      </Show>
      <Show when={isEditing()}>
        <ScopeDialog
          title={text.public.title}
          hint={scopeText.changeHint}
          submit={appText.save}
          scope={props.site.public_scope}
          segments={segments}
          onSave={(public_scope) => props.save({ public_scope })}
          onClose={() => setEditing(false)}
        />
      </Show>
    </>
  );
}
