// The navigation bar above every page of a signed-in user or guest, and the footer.

import { createEffect, createMemo, type JSX, on } from "solid-js";
import type { SiteList } from "../api/generated";
import { Notice } from "../kit/layout";
import { createLoad } from "../kit/load";
import { paths } from "../model/routes";
import { appText } from "../text/app";
import { Show } from "../view/conditional";
import { Logo } from "../view/logo";
import { useSession } from "../view/session";
import { AccountMenu, LanguageSelect } from "./account_menu";
import { isEmbedded, url } from "./router";

/** `bar` is the navigation within a site. */
export function Shell(props: { bar?: JSX.Element; children: JSX.Element }) {
  const session = useSession();
  const isSignedIn = (): boolean => session.client()?.isGuest === false;
  const hasBar = "bar" in props;
  let content!: HTMLDivElement;
  // If the link that opened a page is gone, keyboard navigation continues at the start of the new content.
  const path = createMemo(() => url().pathname);
  createEffect(on(path, () => document.activeElement === document.body && content.focus({ preventScroll: true }), { defer: true }));
  return (
    <>
      <button type="button" class="skip" onClick={() => content.focus()}>
        {appText.nav.skip}
      </button>
      <header class="appbar">
        <Show
          when={isSignedIn()}
          fallback={
            <span class="appbar-home">
              <Logo />
            </span>
          }
        >
          <a class="appbar-home" href={paths.home} aria-label={hasBar ? appText.nav.home : undefined} title={appText.nav.home}>
            <Logo />
            {hasBar ? "" : "Ringtail"}
          </a>
        </Show>
        {props.bar}
        <Show
          when={isSignedIn()}
          fallback={
            <div class="appbar-end">
              <a class="button" href={paths.signIn(url().pathname + url().search)}>
                {appText.signIn}
              </a>
            </div>
          }
        >
          <AccountMenu />
        </Show>
      </header>
      <Show when={session.client()?.isOperator}>
        <ProxyWarning />
      </Show>
      <div id="content" ref={content} tabindex="-1">
        {props.children}
      </div>
    </>
  );
}

function ProxyWarning() {
  const client = useSession().client();
  const sites = createLoad(async (signal) => client?.request<SiteList>("GET", "/api/v1/sites", { query: { limit: 1 }, signal }));
  return (
    <Show when={sites.value()?.overlooked_proxies?.join(", ")}>
      {(names) => <Notice tone="warning">{appText.proxies(names())}</Notice>}
    </Show>
  );
}

export function Footer() {
  return (
    <footer class="appfoot">
      <span>Ringtail</span>
      <Show when={!isEmbedded}>
        <LanguageSelect />
      </Show>
      <a href="https://db-ip.com" rel="noopener noreferrer" target="_blank">
        {appText.source}
      </a>
    </footer>
  );
}
