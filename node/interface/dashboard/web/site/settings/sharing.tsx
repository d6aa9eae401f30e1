// Shared links, the public dashboard and the embedded view.

import { createSignal } from "solid-js";
import { FormDialog } from "../../kit/confirm";
import { CopyField } from "../../kit/copy";
import { Toggle } from "../../kit/fields";
import { Card, Notice } from "../../kit/layout";
import { paths } from "../../model/routes";
import { embedCode } from "../../model/snippets";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { SharedLinks } from "../records/links";
import { recordsText } from "../records/text";
import { ListSetting, type SectionProps } from "./section";
import { sharingText as text } from "./text/access";
import { sectionsText } from "./text/sections";

export function Sharing(props: SectionProps) {
  const client = useClient();
  const [isConfirming, setConfirming] = createSignal(false);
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
        <FormDialog
          title={text.public.confirmTitle}
          submit={text.public.confirm}
          onSubmit={() => props.save({ public: true })}
          onClose={() => setConfirming(false)}
        >
          <p>{text.public.warning}</p>
        </FormDialog>
      </Show>
    </>
  );
}
