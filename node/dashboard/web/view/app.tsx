// The root component: it signs the user in, finds the site named in the URL, and shows its dashboard.

import { createEffect, createMemo, createSignal, For, type JSX, onCleanup, Switch } from "solid-js";
import { errorMessage } from "../api/client";
import type { Account, Site } from "../api/types";
import { isRingUrl, readAddress, ringAddress, type View, writeAddress } from "../model/address";
import { loadPreference, savePreference } from "../storage";
import { chooseLanguage, type Language, language, languages, text } from "../text";
import { Match, Show } from "./conditional";
import { Dashboard } from "./dashboard";
import { Logo } from "./logo";
import { RingPage } from "./ring";
import { ClientProvider, createSession, useClient } from "./session";
import { SignIn } from "./sign_in";

const isRing = isRingUrl(new URL(location.href));

export function App() {
  const session = createSession();
  return (
    <>
      <Show
        when={session.client()}
        keyed
        fallback={
          <Show when={!session.isPending()} fallback={<LoadingPage>{text.app.loading}</LoadingPage>}>
            <SignIn problem={session.problem()} onToken={(token) => void session.signIn(token)} />
          </Show>
        }
      >
        {(client) => (
          <ClientProvider value={client}>
            <Show when={isRing} fallback={<Sites onSignOut={session.signOut} />}>
              <RingPage onSignOut={session.signOut} />
            </Show>
          </ClientProvider>
        )}
      </Show>
      <footer class="foot">
        <span class="brand">
          <Logo />
          Ringtail
        </span>
        <Show when={session.client()}>
          {(client) => (
            <SignedIn account={client().account} onSignOut={session.signOut}>
              <Show when={client().isOperator && !isRing}>
                <a href={ringAddress}>{text.ring.open}</a>
              </Show>
            </SignedIn>
          )}
        </Show>
        <select class="language" aria-label={text.app.language} onChange={(event) => chooseLanguage(event.currentTarget.value as Language)}>
          <For each={languages}>
            {({ code, name }) => (
              <option value={code} selected={code === language}>
                {name}
              </option>
            )}
          </For>
        </select>
        <a href="https://db-ip.com" rel="noopener noreferrer" target="_blank">
          {text.app.source}
        </a>
      </footer>
    </>
  );
}

/** Shows the account in the footer. A guest with a shared link gets a button to sign in with a key. */
function SignedIn(props: { account: Account; onSignOut: () => void; children: JSX.Element }) {
  const isGuest = (): boolean => props.account.scope === "link";
  // Extracts "Ada" from "key 3 (Ada)".
  const name = (): string => /\((.+)\)$/.exec(props.account.name)?.[1] ?? props.account.name;
  return (
    <span class="signed-in">
      <span>{isGuest() ? text.app.shared : text.app.signedIn(name())}</span>
      <button type="button" class="quiet" data-testid="sign-out" onClick={() => props.onSignOut()}>
        {isGuest() ? text.app.signIn : text.app.signOut}
      </button>
      {props.children}
    </span>
  );
}

function LoadingPage(props: { children: string }) {
  return (
    <main class="centered">
      <Logo />
      <p class="muted" role="status">
        {props.children}
      </p>
    </main>
  );
}

function Sites(props: { onSignOut: () => void }) {
  const client = useClient();
  const [sites, setSites] = createSignal<Site[] | null>(null);
  const [proxies, setProxies] = createSignal<string[]>([]);
  const [error, setError] = createSignal<string | null>(null);
  const [attempt, setAttempt] = createSignal(0);
  const [view, setView] = createSignal(readAddress(new URL(location.href)));

  createEffect(() => {
    attempt();
    const controller = new AbortController();
    onCleanup(() => controller.abort());
    client.sites(controller.signal).then(
      ({ sites, overlooked_proxies }) => {
        setError(null);
        setProxies(overlooked_proxies ?? []);
        setSites(sites.toSorted((a, b) => a.domain.localeCompare(b.domain)));
      },
      (cause) => {
        if (controller.signal.aborted) return;
        setError(errorMessage(cause));
      },
    );
  });

  const onPopState = (): void => void setView(readAddress(new URL(location.href)));
  addEventListener("popstate", onPopState);
  onCleanup(() => removeEventListener("popstate", onPopState));

  const change = (part: Partial<View>): void => {
    const next = { ...view(), domain: site()?.domain ?? null, ...part };
    setView(next);
    history.pushState(null, "", writeAddress(next));
  };

  const site = createMemo((): Site | null => {
    const all = sites() ?? [];
    const named = view().domain;
    if (named !== null) return all.find((site) => site.domain === named) ?? null;
    return all.find((site) => site.domain === loadPreference("site")) ?? all[0] ?? null;
  });
  createEffect(() => {
    const shown = site();
    if (!shown) return;
    savePreference("site", shown.domain);
    document.title = `${shown.domain} · Ringtail`;
    if (view().domain === null) history.replaceState(null, "", writeAddress({ ...view(), domain: shown.domain }));
  });

  return (
    <>
      <Show when={proxies().length > 0}>
        <p class="notice" role="status">
          {text.app.proxies(proxies().join(", "))}
        </p>
      </Show>
      <Switch fallback={<LoadingPage>{text.app.loading}</LoadingPage>}>
        <Match when={site()}>{(site) => <Dashboard site={site()} sites={sites() ?? []} view={view()} onView={change} />}</Match>
        <Match when={sites()?.length === 0}>
          <main class="centered">
            <Logo />
            <h1>{text.app.noSiteYet}</h1>
            <p class="muted">{text.app.addSite}</p>
            <pre>
              <code>ringtail site add example.com --timezone Europe/Berlin</code>
            </pre>
            <button type="button" onClick={() => setAttempt((attempt) => attempt + 1)}>
              {text.app.refresh}
            </button>
          </main>
        </Match>
        <Match when={sites()}>
          <main class="centered">
            <Logo />
            <h1>{text.app.noSuchSite(view().domain ?? "")}</h1>
            <p class="muted">{text.app.noSuchSiteHint}</p>
            <div class="row">
              <button type="button" class="primary" onClick={() => change({ domain: null })}>
                {text.app.showSites}
              </button>
              <button type="button" onClick={props.onSignOut}>
                {text.app.switchAccount}
              </button>
            </div>
          </main>
        </Match>
        <Match when={error()}>
          <main class="centered">
            <Logo />
            <h1>{text.app.sitesFailed}</h1>
            <p class="warning" role="alert">
              {error()}
            </p>
            <div class="row">
              <button type="button" class="primary" onClick={() => setAttempt((attempt) => attempt + 1)}>
                {text.app.tryAgain}
              </button>
              <button type="button" onClick={props.onSignOut}>
                {text.app.switchAccount}
              </button>
            </div>
          </main>
        </Match>
      </Switch>
    </>
  );
}
