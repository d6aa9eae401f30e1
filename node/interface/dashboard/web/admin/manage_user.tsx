// The dialog with the operator's actions on one account. Each action is confirmed in a second step.

import { createSignal, For } from "solid-js";
import type { PasswordLinkDocument, UserDocument, UserPatch } from "../api/generated";
import { signInText } from "../auth/text";
import { CopyField } from "../kit/copy";
import { Field } from "../kit/fields";
import { Form } from "../kit/form";
import { plainName } from "../model/names";
import { formatDateTime } from "../model/times";
import { appText } from "../text/app";
import { Show } from "../view/conditional";
import { Dialog } from "../view/dialog";
import { useClient, useSession } from "../view/session";
import { adminText } from "./text";

const { users: text } = adminText;

type Action = keyof typeof text.actions;

const destructive: Action[] = ["demote", "removeTotp", "unlinkSso", "disable", "delete"];

const actionsFor = (user: UserDocument, hasPasswords: boolean): Action[] => [
  ...(hasPasswords ? ["link" as const] : []),
  "email",
  user.operator ? "demote" : "promote",
  ...(user.has_totp ? ["removeTotp" as const] : []),
  ...(user.has_sso ? ["unlinkSso" as const] : []),
  "signOut",
  user.disabled ? "enable" : "disable",
  "delete",
];

interface ManageUserProps {
  user: UserDocument;
  hasPasswords: boolean;
  onLink: () => Promise<void>;
  /** Receives `null` if the account was deleted. */
  onChange: (user: UserDocument | null) => void;
  onClose: () => void;
}

export function ManageUser(props: ManageUserProps) {
  const client = useClient();
  const session = useSession();
  const [action, setAction] = createSignal<Action | null>(null);
  const [email, setEmail] = createSignal(props.user.email);
  const path = `/api/v1/users/${props.user.id}`;
  const patch = async (body: UserPatch): Promise<void> => props.onChange(await client.request<UserDocument>("PATCH", path, { body }));
  const actions: Record<Action, () => Promise<void>> = {
    link: props.onLink,
    email: () => patch({ email: email() }),
    promote: () => patch({ operator: true }),
    demote: () => patch({ operator: false }),
    removeTotp: () => patch({ remove_totp: true }),
    unlinkSso: () => patch({ unlink_sso: true }),
    signOut: () => patch({ sign_out: true }),
    disable: () => patch({ disabled: true }),
    enable: () => patch({ disabled: false }),
    delete: () => client.request("DELETE", path).then(() => props.onChange(null)),
  };
  const run = async (action: Action): Promise<void> => {
    await actions[action]();
    if (props.user.id === client.account.user?.id) session.verify();
    props.onClose();
  };
  return (
    <Dialog title={plainName(props.user.email)} onClose={props.onClose}>
      <Show
        when={action()}
        keyed
        fallback={
          <div class="user-actions">
            <For each={actionsFor(props.user, props.hasPasswords)}>
              {(action) => (
                <button type="button" classList={{ destructive: destructive.includes(action) }} onClick={() => setAction(action)}>
                  {text.actions[action].label}
                </button>
              )}
            </For>
          </div>
        }
      >
        {(action) => (
          <Form
            submit={text.actions[action].label}
            destructive={destructive.includes(action)}
            onSubmit={() => run(action)}
            actions={
              <button
                type="button"
                ref={(button) => action !== "email" && queueMicrotask(() => button.focus())}
                onClick={() => props.onClose()}
              >
                {appText.cancel}
              </button>
            }
          >
            <p>{text.actions[action].hint}</p>
            <Show when={action === "email"}>
              <Field label={signInText.email} type="email" value={email()} onInput={setEmail} autocomplete="off" required autofocus />
            </Show>
          </Form>
        )}
      </Show>
    </Dialog>
  );
}

export function PasswordLinkDialog(props: { email: string; link: PasswordLinkDocument; onClose: () => void }) {
  return (
    <Dialog title={plainName(props.email)} onClose={props.onClose}>
      <div class="fields">
        <CopyField label={text.link} value={props.link.url} hint={text.linkHint(formatDateTime(props.link.expires))} />
        <div class="actions">
          <button type="button" onClick={() => props.onClose()}>
            {text.done}
          </button>
        </div>
      </div>
    </Dialog>
  );
}
