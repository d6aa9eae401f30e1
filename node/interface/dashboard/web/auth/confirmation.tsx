// The page of a link that confirms an email address. It needs a click, because mail scanners open links.

import { createSignal } from "solid-js";
import { request } from "../api/http";
import { Form } from "../kit/form";
import { Notice, Prompt } from "../kit/layout";
import { plainName } from "../model/names";
import { paths } from "../model/routes";
import { appText } from "../text/app";
import { Show } from "../view/conditional";
import { useSession } from "../view/session";
import { linkText as text } from "./link_text";

export function Confirmation(props: { kind: keyof typeof text.confirmations; token: string; email: string }) {
  const session = useSession();
  const { kind, token } = props;
  const [own, email] = [text.confirmations[kind], plainName(props.email)];
  const [isDone, setDone] = createSignal(false);
  const confirm = async (): Promise<void> => {
    await request("POST", "/api/v1/account-links/use", { body: { token } });
    setDone(true);
    // A new address ends the sessions of its account.
    if (session.user()) session.verify();
  };
  return (
    <Prompt title={text.titles[kind]} hint={!isDone() && own.hint(email)}>
      <Show when={isDone()} fallback={<Form submit={text.submit[kind]} onSubmit={confirm} />}>
        <Notice tone="success">{own.done(email)}</Notice>
        <Show when={kind === "email_change"}>
          <div class="actions">
            <a class="button primary" href={paths.home}>
              {appText.signIn}
            </a>
          </div>
        </Show>
      </Show>
    </Prompt>
  );
}
