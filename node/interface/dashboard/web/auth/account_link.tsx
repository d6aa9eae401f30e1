// The page `/-/link#TOKEN`. It inspects the link and shows the form for its kind.

import { createMemo, createSignal, Switch } from "solid-js";
import type { AccountLinkDocument, AccountLinkResult, AccountLinkUse, InvitationOffer, SignInOptions, SsoRedirect } from "../api/generated";
import { hasStatus, request } from "../api/http";
import { signInOptions } from "../api/sign_in";
import { PageFailed } from "../app/messages";
import { navigate, url } from "../app/router";
import { Field } from "../kit/fields";
import { ActionButton, Form } from "../kit/form";
import { Notice, Prompt } from "../kit/layout";
import { createLoad, Loading } from "../kit/load";
import { plainName } from "../model/names";
import { paths, safeNext } from "../model/routes";
import { appText } from "../text/app";
import { errorText } from "../text/errors";
import { language } from "../text/language";
import { Match, Show } from "../view/conditional";
import { useSession } from "../view/session";
import { SignIn } from "../view/sign_in";
import { Confirmation } from "./confirmation";
import { adoptCookie, CodeField, compactCode, EmailField, NewPasswordField } from "./fields";
import { linkText as text } from "./link_text";
import { recall, remember } from "./return";
import { signInText } from "./text";

interface LinkProps {
  token: string;
  link: AccountLinkDocument;
  options: SignInOptions;
}

export default function AccountLink() {
  const token = createMemo(() => url().hash.slice(1));
  const inspected = createLoad(async (signal): Promise<LinkProps | null> => {
    const body = { token: token() };
    try {
      const [link, options] = await Promise.all([
        request<AccountLinkDocument>("POST", "/api/v1/account-links/inspect", { body, signal }),
        signInOptions(signal),
      ]);
      return { ...body, link, options };
    } catch (error) {
      if (hasStatus(error, 400, 404)) return null;
      throw error;
    }
  });
  return (
    <Switch fallback={<InvalidLink />}>
      <Match when={inspected.isLoading()}>
        <Loading />
      </Match>
      <Match when={inspected.error()}>{(message) => <PageFailed hint={message()} />}</Match>
      <Match when={inspected.value()} keyed>
        {(found) => <ValidLink {...found} />}
      </Match>
    </Switch>
  );
}

function ValidLink(props: LinkProps) {
  const { kind, offer, email } = props.link;
  if (kind === "email_change" || kind === "recipient") return <Confirmation kind={kind} token={props.token} email={email ?? ""} />;
  if (offer) return <Invitation {...props} hint={describe(offer)} />;
  if (props.options.sso_required && (kind === "sign_up" || kind === "reset")) return <SignIn hint={errorText.codes.sso_required} />;
  return <LinkForm {...props} />;
}

function InvalidLink() {
  const options = createLoad(signInOptions);
  const session = useSession();
  return (
    <Prompt title={text.invalidTitle} hint={text.invalidHint}>
      <div class="actions">
        <a class="button primary" href={paths.home}>
          {session.user() ? appText.showSites : appText.signIn}
        </a>
        <Show when={!options.isLoading() && !options.value()?.sso_required}>
          <a class="button" href={paths.forgotPassword}>
            {text.newLink}
          </a>
        </Show>
      </div>
    </Prompt>
  );
}

function describe({ team, site, role, transfer, invited_by }: InvitationOffer): string {
  const roleName = appText.roles[role];
  const offer = site === null ? text.toTeam(team ?? "", roleName) : transfer ? text.toTransfer(site) : text.toSite(site, roleName);
  return plainName(invited_by ? `${offer} ${text.invitedBy(invited_by)}` : offer);
}

/** Leaves the page after its link was used. */
function finish(link: AccountLinkDocument, result: AccountLinkResult): void {
  const next = link.kind === "sign_up" ? paths.newSite : link.kind === "second_factor" ? safeNext(recall("next")) : paths.home;
  navigate(result.site ? paths.site(result.site) : next, { replace: true });
}

function Invitation(props: LinkProps & { hint: string }) {
  const session = useSession();
  const [isSigningIn, setSigningIn] = createSignal(!props.link.creates_account || !!props.options.sso_required);
  const accept = async (): Promise<void> =>
    finish(props.link, await request("POST", "/api/v1/account/invitations", { body: { token: props.token } }));
  const isForOther = (): boolean => props.link.email !== null && props.link.email !== session.user()?.email;
  const switchAccount = <ActionButton onClick={session.signOut}>{appText.switchAccount}</ActionButton>;
  return (
    <Switch fallback={<LinkForm {...props} onSignIn={() => setSigningIn(true)} />}>
      <Match when={session.user()}>
        {(user) => (
          <Prompt title={text.titles.invitation} hint={props.hint}>
            <Notice tone={isForOther() ? "warning" : "info"}>
              {plainName(isForOther() ? text.otherRecipient(props.link.email ?? "", user().email) : appText.signedIn(user().email))}
            </Notice>
            <Form submit={text.accept} onSubmit={accept} disabled={isForOther()} actions={switchAccount} />
          </Prompt>
        )}
      </Match>
      <Match when={isSigningIn()}>
        <SignIn
          hint={props.hint}
          email={props.link.email ?? ""}
          signUpHint={text.openAgain}
          ssoButton={<InvitedSso {...props} />}
          onSignUp={props.link.creates_account ? () => setSigningIn(false) : undefined}
        />
      </Match>
    </Switch>
  );
}

/** Accepts an invitation through the single sign-on provider. */
function InvitedSso(props: LinkProps) {
  const start = async (): Promise<void> => {
    const site = props.link.offer?.site;
    remember("next", site ? paths.site(site) : null);
    location.assign((await request<SsoRedirect>("POST", "/api/v1/sso/invitation", { body: { token: props.token } })).url);
  };
  return (
    <ActionButton class={props.options.sso_required ? "primary" : ""} onClick={start}>
      {signInText.sso(props.options.sso ?? "")}
    </ActionButton>
  );
}

/** Asks for the fields that the link needs, uses it, and signs the browser in. */
function LinkForm(props: LinkProps & { hint?: string; onSignIn?: () => void }) {
  const session = useSession();
  const { link, token } = props;
  const [email, setEmail] = createSignal(link.email ?? "");
  const [name, setName] = createSignal("");
  const [password, setPassword] = createSignal("");
  const [code, setCode] = createSignal("");
  const needsPassword = link.kind !== "second_factor";
  const hints: Partial<Record<typeof link.kind, string>> = { setup: text.setupHint, reset: text.resetHint };
  const submit = async (): Promise<void> => {
    const body: AccountLinkUse = {
      token,
      language,
      ...(link.email === null && link.creates_account && { email: email() }),
      ...(link.creates_account && { name: name().trim() }),
      ...(needsPassword && { password: password() }),
      ...(link.needs_totp && { totp: compactCode(code()) }),
    };
    const result = await request<AccountLinkResult>("POST", "/api/v1/account-links/use", { body });
    await adoptCookie(session);
    finish(link, result);
  };
  return (
    <Prompt title={text.titles[link.kind]} hint={props.hint ?? hints[link.kind]}>
      <Show when={link.offer && props.options.sso}>
        <div class="actions">
          <InvitedSso {...props} />
        </div>
        <p class="divider">{signInText.or}</p>
      </Show>
      <Form submit={text.submit[link.kind]} onSubmit={submit}>
        <Show when={needsPassword}>
          <EmailField value={email()} onInput={setEmail} readOnly={link.email !== null} autofocus={link.email === null} />
          <NewPasswordField
            label={link.creates_account ? signInText.password : signInText.newPassword}
            value={password()}
            onInput={setPassword}
            autofocus={link.email !== null}
          />
        </Show>
        <Show when={link.creates_account}>
          <Field label={text.name} value={name()} onInput={setName} autocomplete="name" maxlength={120} />
        </Show>
        <Show when={link.needs_totp}>
          <CodeField value={code()} onInput={setCode} autofocus={!needsPassword} />
        </Show>
      </Form>
      <Show when={props.onSignIn}>
        <p class="prompt-foot">
          {text.hasAccount}{" "}
          <button type="button" class="link" onClick={() => props.onSignIn?.()}>
            {signInText.submit}
          </button>
        </p>
      </Show>
    </Prompt>
  );
}
