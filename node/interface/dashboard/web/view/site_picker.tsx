// The site's name, which opens a list of the caller's sites. The server searches the list and sends it in pages.

import { createEffect, createSignal, For, type JSX, on } from "solid-js";
import type { SiteList } from "../api/generated";
import { createPopup } from "../app/popup";
import { ActionButton } from "../kit/form";
import { Loaded } from "../kit/load";
import { createPaged } from "../kit/paged";
import { paths } from "../model/routes";
import { appText } from "../text/app";
import { Show } from "./conditional";
import { useClient } from "./session";

const pageSize = 20;

interface SitePickerProps {
  domain: string;
  /** True if the name is the heading of the page. */
  isHeading: boolean;
  onSelect: (domain: string) => void;
}

export function SitePicker(props: SitePickerProps) {
  const client = useClient();
  const popup = createPopup();
  const name = (
    <Show when={!client.isGuest && client.account.site === null} fallback={<span>{props.domain}</span>}>
      <button type="button" aria-haspopup="listbox" aria-expanded={popup.isOpen()} data-testid="site-picker" onClick={popup.toggle}>
        <span>{props.domain}</span>
        <svg class="chevron" viewBox="0 0 16 16" aria-hidden="true">
          <path d="m4 6 4 4 4-4" />
        </svg>
      </button>
    </Show>
  );
  const choose = (domain: string): void => {
    popup.close();
    props.onSelect(domain);
  };
  return (
    <div class="switcher" ref={popup.attach}>
      <Show when={props.isHeading} fallback={<div class="switcher-name">{name}</div>}>
        <h1 class="switcher-name">{name}</h1>
      </Show>
      <Show when={popup.isOpen()}>
        <Sites current={props.domain} onSelect={choose}>
          <hr />
          <a class="popup-row" href={paths.home}>
            {appText.nav.home}
          </a>
          <Show when={client.canAddSites}>
            <a class="popup-row" href={paths.newSite}>
              {appText.nav.addSite}
            </a>
          </Show>
        </Sites>
      </Show>
    </div>
  );
}

function Sites(props: { current: string; onSelect: (domain: string) => void; children: JSX.Element }) {
  const client = useClient();
  const [active, setActive] = createSignal(0);
  /** True if Enter was pressed before the results of the search arrived. */
  const [isChoosing, setChoosing] = createSignal(false);
  const list = createPaged(async (query, signal) => {
    const page = await client.request<SiteList>("GET", "/api/v1/sites", { query: { ...query, limit: pageSize }, signal });
    return { items: page.sites, next: page.next };
  });
  createEffect(on(list.typed, () => setActive(0)));
  createEffect(() => {
    if (!isChoosing() || list.isStale()) return;
    setChoosing(false);
    const site = list.items()[active()];
    if (site && !list.load.error()) props.onSelect(site.domain);
  });
  const move = async (step: number): Promise<void> => {
    // After a failure the selection wraps around, and the Show more button can repeat the request.
    if (active() + step === list.items().length) await list.more().catch(() => undefined);
    const count = list.items().length;
    setActive(count ? (active() + step + count) % count : 0);
    document.getElementById("site-" + active())?.scrollIntoView({ block: "nearest" });
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === "Enter") setChoosing(true);
    else if (event.key === "ArrowDown") void move(1);
    else if (event.key === "ArrowUp") void move(-1);
    else return;
    event.preventDefault();
  };
  return (
    <div class="popup">
      <input
        ref={(input) => queueMicrotask(() => input.focus())}
        type="search"
        placeholder={appText.sites.search}
        role="combobox"
        aria-label={appText.sites.search}
        aria-expanded="true"
        aria-controls="site-options"
        aria-activedescendant={list.items()[active()] ? "site-" + active() : undefined}
        spellcheck={false}
        autocomplete="off"
        autocapitalize="none"
        value={list.typed()}
        onInput={(event) => list.setTyped(event.currentTarget.value)}
        onKeyDown={onKeyDown}
      />
      <ul id="site-options" role="listbox" aria-label={appText.sites.list} classList={{ "is-loading": list.isStale() }}>
        <For each={list.items()}>
          {(site, at) => (
            <li
              id={"site-" + at()}
              role="option"
              aria-selected={site.domain === props.current}
              classList={{ "is-active": at() === active() }}
              onPointerMove={() => setActive(at())}
              onClick={() => props.onSelect(site.domain)}
            >
              <span>{site.domain}</span>
              <Show when={site.paused}>
                <span class="muted">{appText.sites.paused}</span>
              </Show>
            </li>
          )}
        </For>
      </ul>
      <Loaded load={list.load}>
        {(page) => (
          <Show when={page().items.length === 0}>
            <p class="placeholder" role="status">
              {appText.sites.none}
            </p>
          </Show>
        )}
      </Loaded>
      <Show when={list.hasMore()}>
        <ActionButton class="popup-row muted" onClick={list.more}>
          {appText.showMore}
        </ActionButton>
      </Show>
      {props.children}
    </div>
  );
}
