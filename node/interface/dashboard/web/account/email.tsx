// Changes the address of the account, through a link that is mailed to the new one.

import { createSignal } from "solid-js";
import type { UserDocument } from "../api/generated";
import { FormDialog } from "../kit/confirm";
import { Field } from "../kit/fields";
import { Card, Notice } from "../kit/layout";
import { Show } from "../view/conditional";
import { createReauthentication } from "./reauthentication";
import { accountText } from "./text";

const text = accountText.email;

export function Email(props: { user: UserDocument }) {
  const { Fields, post } = createReauthentication(() => props.user);
  const [email, setEmail] = createSignal<string | null>(null);
  const [sentTo, setSentTo] = createSignal<string | null>(null);
  const send = async (): Promise<void> => {
    const address = email();
    await post("email", { email: address });
    setSentTo(address);
  };
  return (
    <Card
      title={text.title}
      hint={text.hint}
      actions={
        <button type="button" onClick={() => setEmail("")}>
          {text.change}
        </button>
      }
    >
      <Show when={sentTo()}>{(address) => <Notice tone="success">{text.sent(address())}</Notice>}</Show>
      <Show when={email() !== null}>
        <FormDialog title={text.change} submit={text.send} onSubmit={send} onClose={() => setEmail(null)}>
          <Field label={text.label} type="email" value={email() ?? ""} onInput={setEmail} autocomplete="email" required autofocus />
          <Fields />
        </FormDialog>
      </Show>
    </Card>
  );
}
