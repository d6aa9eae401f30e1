// The pages that request an email with a link: signing up, and resetting a password.

import { createSignal } from "solid-js";
import type { SignInOptions } from "../api/generated";
import { request } from "../api/http";
import { signInOptions } from "../api/sign_in";
import { Form } from "../kit/form";
import { Notice, Prompt } from "../kit/layout";
import { createLoad, Loaded } from "../kit/load";
import { paths } from "../model/routes";
import { errorText } from "../text/errors";
import { language } from "../text/language";
import { Show } from "../view/conditional";
import { EmailField } from "./fields";
import { linkText as text } from "./link_text";
import { signInText } from "./text";

const routes = { signUp: "/api/v1/sign-up", reset: "/api/v1/password-resets" };

export default function MailLink(props: { purpose: keyof typeof routes }) {
  const options = createLoad(signInOptions);
  const [email, setEmail] = createSignal("");
  const [isSent, setSent] = createSignal(false);
  const own = text[props.purpose];
  const isAvailable = (options?: SignInOptions): boolean =>
    !options?.sso_required && (props.purpose === "signUp" ? options?.sign_up === "open" : !!options?.mail);
  const submit = async (): Promise<void> => {
    await request("POST", routes[props.purpose], { body: { email: email(), language } });
    setSent(true);
  };
  const hint = (): string => (!isSent() && isAvailable(options.value()) ? own.hint : "");
  return (
    <Prompt title={isSent() ? text.sentTitle : own.title} hint={hint()}>
      <Loaded load={options}>
        {(options) => (
          <Show
            when={isAvailable(options())}
            fallback={<Notice>{options().sso_required ? errorText.codes.sso_required : own.unavailable}</Notice>}
          >
            <Show
              when={isSent()}
              fallback={
                <Form submit={own.submit} onSubmit={submit}>
                  <EmailField value={email()} onInput={setEmail} autofocus />
                </Form>
              }
            >
              <Notice tone="success">{own.sent(email())}</Notice>
              <p class="muted">{text.sentHint}</p>
              <div class="prompt-links">
                <button type="button" class="link" onClick={() => setSent(false)}>
                  {text.otherAddress}
                </button>
              </div>
            </Show>
          </Show>
        )}
      </Loaded>
      <p class="prompt-foot">
        <Show when={props.purpose === "signUp"} fallback={<a href={paths.signIn()}>{signInText.back}</a>}>
          {text.hasAccount} <a href={paths.signIn()}>{signInText.submit}</a>
        </Show>
      </p>
    </Prompt>
  );
}
