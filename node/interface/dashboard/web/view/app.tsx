// The root component. It starts the session and shows the page that the URL names.

import { createMemo, Switch } from "solid-js";
import { lazyPage } from "../app/lazy";
import { NoAccess, NotFound } from "../app/messages";
import { isEmbedded, navigate, url } from "../app/router";
import { Footer, Shell } from "../app/shell";
import { Dashboard, SitePages } from "../app/site_pages";
import { Prompt } from "../kit/layout";
import { Loading } from "../kit/load";
import { paths, type Route, readRoute, reportPages, safeNext } from "../model/routes";
import { appText } from "../text/app";
import { Match, Show } from "./conditional";
import { ClientProvider, createSession, SessionProvider, useClient } from "./session";
import { SignIn } from "./sign_in";

const Home = lazyPage(() => import("../home"));
const NewSite = lazyPage(() => import("../home/new_site"));
const MailLink = lazyPage(() => import("../auth/mail_link"));
const AccountLink = lazyPage(() => import("../auth/account_link"));
const Account = lazyPage(() => import("../account"));
const Teams = lazyPage(() => import("../team/list"));
const Team = lazyPage(() => import("../team"));
const Admin = lazyPage(() => import("../admin"));

/** Returns `route` with its specific type if it is the given page. */
const asPage = <Page extends Route["page"]>(route: Route, page: Page) => (route.page === page ? (route as Route & { page: Page }) : null);

export function App() {
  const session = createSession();
  const route = createMemo(() => readRoute(url()));
  /** The client of an account or key. A guest must sign in for every page but the dashboard. */
  const client = createMemo(() => (session.client()?.isGuest ? null : session.client()));
  // The code of the first page downloads while the session is being read.
  if (reportPages.some((page) => page === asPage(route(), "site")?.view)) Dashboard.preload();
  if (route().page === "home") Home.preload();
  return (
    <SessionProvider value={session}>
      <Switch fallback={<SignIn />}>
        <Match when={session.isPending()}>
          <Loading />
        </Match>
        <Match when={asPage(route(), "site")}>{(route) => <SitePages route={route()} />}</Match>
        <Match when={isEmbedded}>
          <Prompt title={appText.notEmbeddable} hint={appText.notEmbeddableHint} />
        </Match>
        <Match when={route().page === "unknown"}>
          <NotFound />
        </Match>
        <Match when={route().page === "link"}>
          <AccountLink />
        </Match>
        <Match when={route().page === "forgot-password"}>
          <MailLink purpose="reset" />
        </Match>
        <Match when={route().page === "sign-up" && !client()}>
          <MailLink purpose="signUp" />
        </Match>
        <Match when={client() && (route().page === "sign-in" || route().page === "sign-up")}>
          <Redirect to={safeNext(url().searchParams.get("next"))} />
        </Match>
        <Match when={route().page === "home" && session.client()?.account.site}>{(domain) => <Redirect to={paths.site(domain())} />}</Match>
        <Match when={client()} keyed>
          {(client) => (
            <ClientProvider value={client}>
              <Shell>
                <SignedInPage route={route()} />
              </Shell>
            </ClientProvider>
          )}
        </Match>
      </Switch>
      <Show when={!session.isPending()}>
        <Footer />
      </Show>
    </SessionProvider>
  );
}

function SignedInPage(props: { route: Route }) {
  const client = useClient();
  return (
    <Switch fallback={<NoAccess title={props.route.page === "admin" ? appText.forOperators : appText.forAccounts} />}>
      <Match when={props.route.page === "home"}>
        <Home />
      </Match>
      <Match when={client.canAddSites && props.route.page === "new-site"}>
        <NewSite />
      </Match>
      <Match when={client.account.user && asPage(props.route, "account")}>{(route) => <Account section={route().section} />}</Match>
      <Match when={client.account.user && props.route.page === "teams"}>
        <Teams />
      </Match>
      <Match when={client.canAddSites && asPage(props.route, "team")}>
        {(route) => <Team id={route().id} section={route().section} />}
      </Match>
      <Match when={client.isOperator && asPage(props.route, "admin")}>{(route) => <Admin section={route().section} />}</Match>
    </Switch>
  );
}

function Redirect(props: { to: string }) {
  const { to } = props;
  queueMicrotask(() => navigate(to, { replace: true }));
  return null;
}
