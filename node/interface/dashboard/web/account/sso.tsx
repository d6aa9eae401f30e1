// Links the account to an identity of the single sign-on provider.

import { createSignal } from "solid-js";
import type { SsoRedirect, UserDocument } from "../api/generated";
import { url } from "../app/router";
import { FormDialog } from "../kit/confirm";
import { Card, Notice } from "../kit/layout";
import { Show } from "../view/conditional";
import { createReauthentication } from "./reauthentication";
import { accountText } from "./text";

const text = accountText.sso;

/** Returns the result with which the browser has returned from the provider. */
export const ssoResult = () => (["linked", "failed"] as const).find((name) => name === url().searchParams.get("sso"));

export function Sso(props: { user: UserDocument; provider: string }) {
  const { Fields, post } = createReauthentication(() => props.user);
  const [isOpen, setOpen] = createSignal(false);
  const label = (): string => (props.user.has_sso ? text.replace : text.link);
  const start = async (): Promise<void> => location.assign((await post<SsoRedirect>("sso")).url);
  return (
    <Card
      title={text.title}
      hint={(props.user.has_sso ? text.linkedHint : text.unlinkedHint)(props.provider)}
      actions={
        <button type="button" onClick={() => setOpen(true)}>
          {label()}
        </button>
      }
    >
      <Show when={ssoResult()}>{(result) => <Notice tone={result() === "linked" ? "success" : "danger"}>{text[result()]}</Notice>}</Show>
      <Show when={isOpen()}>
        <FormDialog title={label()} submit={accountText.next} onSubmit={start} onClose={() => setOpen(false)}>
          <p>{text.dialogHint(props.provider)}</p>
          <Fields autofocus />
        </FormDialog>
      </Show>
    </Card>
  );
}
