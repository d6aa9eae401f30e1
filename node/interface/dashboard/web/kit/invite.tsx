// The dialog that invites a person to a team or site.

import { createSignal } from "solid-js";
import type { InvitationDocument, MemberRole, NewInvitation } from "../api/generated";
import { appText } from "../text/app";
import { language } from "../text/language";
import { Show } from "../view/conditional";
import { Dialog } from "../view/dialog";
import { useClient } from "../view/session";
import { CopyField } from "./copy";
import { Field, Select } from "./fields";
import { Form } from "./form";
import { Notice } from "./layout";
import { membersText as text } from "./members_text";

export const roleOptions = (["viewer", "editor", "owner"] as const).map((value) => ({ value, label: appText.roles[value] }));

type Method = keyof typeof text.methods;

export function InviteDialog(props: { path: string; canMail: boolean; onChange: () => void; onClose: () => void }) {
  const client = useClient();
  const methods: Method[] = [...(props.canMail ? ["mail" as const] : []), "link", ...(client.isOperator ? ["direct" as const] : [])];
  const [method, setMethod] = createSignal(methods[0]!);
  const [email, setEmail] = createSignal("");
  const [role, setRole] = createSignal<MemberRole>("viewer");
  const [created, setCreated] = createSignal<InvitationDocument | null>(null);
  const submit = async (): Promise<void> => {
    if (method() === "direct") {
      await client.request("POST", `${props.path}/members`, { body: { email: email(), role: role() } });
      props.onClose();
    } else {
      const body: NewInvitation = { role: role(), language, email: method() === "mail" ? email() : null };
      setCreated(await client.request<InvitationDocument>("POST", `${props.path}/invitations`, { body }));
    }
    props.onChange();
  };
  return (
    <Dialog title={text.inviteTitle} onClose={props.onClose}>
      <Show
        when={created()}
        fallback={
          <Form submit={text.submit[method()]} onSubmit={submit}>
            <Show when={methods.length > 1}>
              <Select
                label={text.method}
                value={method()}
                options={methods.map((value) => ({ value, label: text.methods[value] }))}
                onChange={setMethod}
              />
            </Show>
            <Show when={method() !== "link"}>
              <Field label={text.email} type="email" value={email()} onInput={setEmail} autocomplete="off" required />
            </Show>
            <Select label={text.role} hint={text.roleHints[role()]} value={role()} options={roleOptions} onChange={setRole} />
          </Form>
        }
      >
        {(invitation) => (
          <div class="fields">
            <Show when={invitation().url} fallback={<Notice tone="success">{text.sent(invitation().email ?? "")}</Notice>}>
              {(url) => <CopyField label={text.link} value={url()} hint={text.linkHint} />}
            </Show>
            <div class="actions">
              <button type="button" ref={(button) => queueMicrotask(() => button.focus())} onClick={() => props.onClose()}>
                {text.done}
              </button>
            </div>
          </div>
        )}
      </Show>
    </Dialog>
  );
}
