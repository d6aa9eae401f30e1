// The pages of one site: finds out how the caller may view it, and shows its navigation and the selected page.

import { createEffect, createMemo, createSignal, For, Switch, untrack } from "solid-js";
import { type Access, findAccess } from "../api/access";
import type { Site } from "../api/types";
import { LinkPassword } from "../auth/link_password";
import { Prompt, usePageTitle } from "../kit/layout";
import { createLoad, Loading } from "../kit/load";
import { readAddress, readPageOptions, type View, writeAddress } from "../model/address";
import { basePath } from "../model/base_path";
import { showsPage } from "../model/guest_scope";
import type { Rights } from "../model/rights";
import { analysisPages, isAnalysisPage, paths, type ReportPage, type Route, reportPages, type SitePage } from "../model/routes";
import { appText } from "../text/app";
import { Match, Show } from "../view/conditional";
import { ClientProvider, useClient, useSession } from "../view/session";
import { SignIn } from "../view/sign_in";
import { SitePicker } from "../view/site_picker";
import { lazyPage } from "./lazy";
import { NoAccess, PageFailed } from "./messages";
import { isEmbedded, navigate, url } from "./router";
import { Shell } from "./shell";
import { SiteReloadProvider } from "./site_reload";

type SiteRoute = Extract<Route, { page: "site" }>;

export const Dashboard = lazyPage(async () => ({ default: (await import("../view/dashboard")).Dashboard }));
const Settings = lazyPage(() => import("../site/settings"));
const Setup = lazyPage(() => import("../site/setup"));

/** Returns the address of a report page with the current period and filters. */
const reportPath = (domain: string, page: ReportPage): string => writeAddress({ ...readAddress(url()), domain, metric: null }, page);

interface SiteTab {
  view: SitePage;
  label: string;
  path: (domain: string) => string;
  isAllowed: (rights: Rights) => boolean;
}

const reportTab = (view: ReportPage): SiteTab => ({
  view,
  label: appText.nav[view],
  path: (domain) => reportPath(domain, view),
  isAllowed: () => true,
});

/** `firstAnalysis` is the page that the Explore tab opens. */
const siteTabs = (firstAnalysis: ReportPage): SiteTab[] => [
  ...(["dashboard", "sales", "audience", "content"] as const).map(reportTab),
  { ...reportTab(firstAnalysis), label: appText.nav.explore },
  { ...reportTab("visits"), isAllowed: (rights) => rights.canRead },
  { view: "setup", label: appText.nav.setup, path: paths.setup, isAllowed: (rights) => rights.canRead },
  { view: "settings", label: appText.nav.settings, path: paths.settings, isAllowed: (rights) => rights.canEdit },
];

export function SitePages(props: { route: SiteRoute }) {
  const session = useSession();
  const domain = createMemo(() => props.route.domain);
  const [unlockedKey, setUnlockedKey] = createSignal<string | null>(null);
  /** A site whose canonical or new domain is about to replace the one in the URL. It need not be loaded again. */
  let renamed: Access | null = null;
  const access = createLoad<Access>(async (signal) => {
    const request = { domain: domain(), client: session.client(), linkKey: unlockedKey() ?? session.linkKey() };
    const known = renamed;
    renamed = null;
    return known ?? findAccess({ ...request, onRevoked: () => access.reload(), signal });
  });
  const granted = () => {
    const found = access.value();
    return found?.state === "granted" ? found : null;
  };
  const lockedKey = (): string | null => {
    const found = access.value();
    return found?.state === "password" ? found.key : null;
  };
  createEffect(() => {
    const found = granted();
    untrack(() => {
      if (!found || found.site.domain === domain()) return;
      renamed = found;
      navigate(
        url()
          .pathname.slice(basePath.length)
          .replace(/^\/[^/]+/, paths.site(found.site.domain)) + url().search,
        { replace: true },
      );
    });
  });
  const onSite = (site: Site): void => {
    const found = granted();
    // During a switch, the former site is still shown. An update of it would look like a rename.
    if (found?.site.id === site.id && found.site.domain === domain()) access.set({ ...found, site });
  };
  return (
    <Switch fallback={<Loading />}>
      <Match when={access.error()}>{(message) => <PageFailed hint={message()} />}</Match>
      <Match when={granted()}>
        {(found) => (
          <Show when={found().client} keyed>
            {(client) => (
              <ClientProvider value={client.forSite(() => found().site)}>
                <Show when={!isEmbedded} fallback={<Embedded site={found().site} />}>
                  <SiteReloadProvider value={access.reload}>
                    <SiteView route={props.route} site={found().site} isPublic={found().isPublic} onSite={onSite} />
                  </SiteReloadProvider>
                </Show>
              </ClientProvider>
            )}
          </Show>
        )}
      </Match>
      <Match when={access.isLoading()}>
        <Loading />
      </Match>
      <Match when={lockedKey()}>{(key) => <LinkPassword domain={domain()} linkKey={key()} onUnlocked={setUnlockedKey} />}</Match>
      <Match when={isEmbedded}>
        <Prompt title={appText.notEmbeddable} hint={appText.notEmbeddableHint} />
      </Match>
      <Match when={session.client()}>
        <Shell>
          <NoAccess title={appText.noSuchSite(domain())} hint={appText.noSuchSiteHint} />
        </Shell>
      </Match>
      <Match when={true}>
        <SignIn />
      </Match>
    </Switch>
  );
}

function SiteView(props: { route: SiteRoute; site: Site; isPublic: boolean; onSite: (site: Site) => void }) {
  const client = useClient();
  const isShared = (page: SitePage): boolean => showsPage(client.guestScope, page);
  const firstAnalysis = analysisPages.find(isShared) ?? "funnels";
  const tabs = siteTabs(firstAnalysis).filter((tab) => isShared(tab.view));
  const allowed = createMemo(() => tabs.filter((tab) => tab.isAllowed(client.rights)));
  const current = (): SitePage => (isAnalysisPage(props.route.view) ? firstAnalysis : props.route.view);
  const isAllowed = (): boolean => allowed().some(({ view }) => view === current());
  const report = (): ReportPage | undefined => reportPages.find((page) => page === props.route.view);
  // The period stays selected, but filters and goals belong to one site.
  const switchTo = (domain: string): void => navigate(writeAddress({ ...readAddress(url()), domain, filters: [], goal: null }, report()));
  const bar = (
    <>
      <SitePicker domain={props.site.domain} isHeading={!!report()} onSelect={switchTo} />
      <nav class="appbar-tabs" aria-label={appText.nav.site}>
        <For each={allowed()}>
          {(tab) => (
            <a href={tab.path(props.site.domain)} aria-current={tab.view === current() ? "page" : undefined}>
              {tab.label}
            </a>
          )}
        </For>
      </nav>
      <Show when={client.isGuest}>
        <p class="appbar-note muted">{props.isPublic ? appText.public : appText.shared}</p>
      </Show>
    </>
  );
  return (
    <Shell bar={bar}>
      <Show when={props.site.id} keyed>
        {(_id) => (
          <Switch>
            <Match when={report() && !isShared(props.route.view)}>
              <Prompt title={appText.notShared} hint={appText.notSharedHint} />
            </Match>
            <Match when={!isAllowed()}>
              <NoAccess title={appText.forEditors} />
            </Match>
            <Match when={report()}>{(page) => <Reports site={props.site} page={page()} />}</Match>
            <Match when={props.route.view === "setup"}>
              <Setup site={props.site} />
            </Match>
            <Match when={props.route.view === "settings"}>
              <Settings site={props.site} section={props.route.section} onSite={props.onSite} />
            </Match>
          </Switch>
        )}
      </Show>
    </Shell>
  );
}

function Embedded(props: { site: Site }) {
  return (
    <>
      <h1 class="visually-hidden">{props.site.domain}</h1>
      <Reports site={props.site} page="dashboard" />
    </>
  );
}

function Reports(props: { site: Site; page: ReportPage }) {
  const view = createMemo((): View => ({ ...readAddress(url()), domain: props.site.domain }));
  usePageTitle(() => (props.page === "dashboard" ? "" : `${appText.nav[props.page]} · `) + props.site.domain);
  return (
    <Dashboard
      site={props.site}
      page={props.page}
      view={view()}
      onView={(change) =>
        navigate(writeAddress({ ...view(), ...change }, props.page, props.page === "dashboard" ? [] : readPageOptions(url())))
      }
    />
  );
}
