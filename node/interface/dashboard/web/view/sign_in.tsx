// The sign-in form. It replaces any page that needs a session and keeps that page's URL, so no redirect follows.

import { createSignal, type JSX, Switch } from "solid-js";
import type { SignInRequest } from "../api/generated";
import { hasCode, hasStatus, invalid, request } from "../api/http";
import { signInOptions } from "../api/sign_in";
import { url } from "../app/router";
import { adoptCookie, CodeField, compactCode, EmailField, PasswordField } from "../auth/fields";
import { recall, remember } from "../auth/return";
import { signInText as text } from "../auth/text";
import { Field } from "../kit/fields";
import { Form } from "../kit/form";
import { Notice, Prompt } from "../kit/layout";
import { createLoad, Loading } from "../kit/load";
import { basePath } from "../model/base_path";
import { paths, readRoute, safeNext } from "../model/routes";
import { Match, Show } from "./conditional";
import { Prose } from "./prose";
import { useSession } from "./session";
import "../style/sign_in.css";

interface SignInProps {
  hint?: string;
  email?: string;
  /** Follows the link to the sign-up page. */
  signUpHint?: string;
  /** Replaces the link to the single sign-on provider. */
  ssoButton?: JSX.Element;
  /** Creates an account in another way than the sign-up page. */
  onSignUp?: (() => void) | undefined;
}

export function SignIn(props: SignInProps) {
  const session = useSession();
  const options = createLoad(signInOptions);
  const [chosenStep, setStep] = createSignal<"password" | "code" | "key" | null>(null);
  const [email, setEmail] = createSignal(props.email ?? "");
  const [password, setPassword] = createSignal("");
  const [code, setCode] = createSignal("");
  const [key, setKey] = createSignal("");
  const [hasTried, setTried] = createSignal(false);
  const hasNoAccounts = (): boolean => options.value()?.has_accounts === false;
  const requiresSso = (): boolean => options.value()?.sso_required === true;
  const step = () => chosenStep() ?? (hasNoAccounts() ? "key" : "password");

  const ssoProblem = () => (["failed", "no_account"] as const).find((name) => name === url().searchParams.get("sso"));
  const problem = () => (hasTried() ? null : (ssoProblem() ?? session.problem()));
  const next = (): string => {
    if (readRoute(url()).page !== "sign-in") return safeNext(url().pathname + url().search);
    return safeNext(url().searchParams.get("next") ?? (ssoProblem() ? recall("next") : null));
  };

  const signIn = async (body: SignInRequest): Promise<void> => {
    setTried(true);
    try {
      await request("POST", "/api/v1/sign-in", { body });
    } catch (error) {
      if (hasCode(error, "totp_required")) return void setStep("code");
      throw body.key && hasStatus(error, 401) && !hasCode(error, "link_password_required") ? invalid(text.wrongKey) : error;
    }
    await adoptCookie(session);
  };
  const StepLink = (link: { to: "password" | "key"; children: string }) => (
    <button type="button" class="link" onClick={() => setStep(link.to)}>
      {link.children}
    </button>
  );

  return (
    <Show when={!options.isLoading()} fallback={<Loading />}>
      <Prompt title={step() === "code" ? text.codeTitle : text.title} hint={props.hint}>
        <Show when={problem()}>{(problem) => <Notice tone="danger">{text.problems[problem()]}</Notice>}</Show>
        <Show when={hasNoAccounts()}>
          <Notice>
            <Prose text={text.firstAccount} />
          </Notice>
        </Show>
        <Show when={step() !== "code" && options.value()?.sso}>
          {(provider) => (
            <>
              <div class="actions">
                {props.ssoButton ?? (
                  <a
                    class="button"
                    classList={{ primary: requiresSso() }}
                    href={`${basePath}/api/v1/sso?next=${encodeURIComponent(next().slice(basePath.length))}`}
                    onClick={() => remember("next", next())}
                  >
                    {text.sso(provider())}
                  </a>
                )}
              </div>
              <Show when={!requiresSso() || step() === "key"}>
                <p class="divider">{text.or}</p>
              </Show>
            </>
          )}
        </Show>
        <Switch>
          <Match when={step() === "password" && requiresSso()}>
            <div class="prompt-links">
              <StepLink to="key">{text.useKey}</StepLink>
            </div>
          </Match>
          <Match when={step() === "password"}>
            <Form submit={text.submit} onSubmit={() => signIn({ email: email(), password: password() })}>
              <EmailField value={email()} onInput={setEmail} autofocus />
              <PasswordField value={password()} onInput={setPassword} />
            </Form>
            <div class="prompt-links">
              <a href={paths.forgotPassword}>{text.forgot}</a>
              <StepLink to="key">{text.useKey}</StepLink>
            </div>
          </Match>
          <Match when={step() === "code"}>
            <Form submit={text.verify} onSubmit={() => signIn({ email: email(), password: password(), totp: compactCode(code()) })}>
              <CodeField value={code()} onInput={setCode} autofocus />
            </Form>
            <div class="prompt-links">
              <StepLink to="password">{text.back}</StepLink>
            </div>
          </Match>
          <Match when={step() === "key"}>
            <Form submit={text.submit} onSubmit={() => signIn({ key: key().trim() })}>
              <Field label={text.key} type="password" autocomplete="current-password" value={key()} onInput={setKey} required autofocus />
            </Form>
            <div class="prompt-links">
              <StepLink to="password">{requiresSso() ? text.back : text.usePassword}</StepLink>
            </div>
          </Match>
        </Switch>
        <Show when={step() !== "code" && !requiresSso() && (props.onSignUp || options.value()?.sign_up === "open")}>
          <p class="prompt-foot">
            {text.noAccount}{" "}
            <Show
              when={props.onSignUp}
              fallback={
                <>
                  <a href={paths.signUp}>{text.signUp}</a> {props.signUpHint}
                </>
              }
            >
              <button type="button" class="link" onClick={() => props.onSignUp?.()}>
                {text.signUp}
              </button>
            </Show>
          </p>
        </Show>
      </Prompt>
    </Show>
  );
}
