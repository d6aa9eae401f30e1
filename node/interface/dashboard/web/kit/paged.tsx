// Lists that the server searches and splits into pages.

import { type Accessor, createSignal, For, type JSX, onCleanup } from "solid-js";
import { appText } from "../text/app";
import { Show } from "../view/conditional";
import { ActionButton } from "./form";
import { createLoad, type Load, Loaded } from "./load";

/** The pause in typing after which a search is sent. */
const searchDelayMs = 150;

export interface Page<Item> {
  items: Item[];
  /** The `after` parameter of the next page, if there is one. */
  next?: string | number | null | undefined;
}

export type PageQuery = { search: string; after: string | number | null };

export interface Paged<Item> {
  load: Load<Page<Item> & { search: string }>;
  items: Accessor<Item[]>;
  hasMore: Accessor<boolean>;
  /** Appends the next page. */
  more: () => Promise<void>;
  /** Loads the first page again. */
  reload: () => void;
  /** Changes the loaded items without a request. */
  update: (change: (items: Item[]) => Item[]) => void;
  /** The text in the search field. */
  typed: Accessor<string>;
  setTyped: (text: string) => void;
  /** True while the items do not reflect `typed` yet. */
  isStale: Accessor<boolean>;
}

/** The list starts again at its first page whenever the search changes, or a signal that `fetchPage` reads. */
export function createPaged<Item>(fetchPage: (query: PageQuery, signal: AbortSignal) => Promise<Page<Item>>): Paged<Item> {
  const [typed, setTyped] = createSignal("");
  const [search, setSearch] = createSignal("");
  let timer: ReturnType<typeof setTimeout> | undefined;
  onCleanup(() => clearTimeout(timer));
  let currentSignal: AbortSignal;
  const load = createLoad(async (signal) => {
    currentSignal = signal;
    const query = { search: search(), after: null };
    return { ...(await fetchPage(query, signal)), search: query.search };
  });
  const items = (): Item[] => load.value()?.items ?? [];
  return {
    load,
    items,
    hasMore: () => load.value()?.next != null,
    more: async () => {
      const [loaded, signal] = [load.value(), currentSignal];
      if (loaded?.next == null || load.isLoading()) return;
      try {
        const page = await fetchPage({ search: loaded.search, after: loaded.next }, signal);
        const isCurrent = !signal.aborted && load.value()?.next === loaded.next;
        if (isCurrent) load.set({ items: [...items(), ...page.items], next: page.next, search: loaded.search });
      } catch (error) {
        if (!signal.aborted) throw error;
      }
    },
    reload: load.reload,
    update: (change) => {
      const loaded = load.value();
      if (loaded) load.set({ ...loaded, items: change(loaded.items) });
    },
    typed,
    setTyped: (text) => {
      setTyped(text);
      clearTimeout(timer);
      timer = setTimeout(() => setSearch(text.trim()), searchDelayMs);
    },
    isStale: () => load.isLoading() || typed().trim() !== search(),
  };
}

export function SearchField<Item>(props: { label: string; list: Paged<Item> }) {
  return (
    <input
      class="search"
      type="search"
      aria-label={props.label}
      placeholder={props.label}
      autocomplete="off"
      autocapitalize="none"
      spellcheck={false}
      value={props.list.typed()}
      onInput={(event) => props.list.setTyped(event.currentTarget.value)}
    />
  );
}

/** Shows the states of a list around `children`, which lays out the items: loading, failure, no items, and further pages. */
export function PagedFrame<Item>(props: { list: Paged<Item>; empty: string; children: JSX.Element }) {
  return (
    <Loaded load={props.list.load}>
      {(page) => (
        <div class="paged" classList={{ "is-loading": props.list.isStale() }}>
          <Show
            when={page().items.length > 0}
            fallback={
              <p class="placeholder" role="status">
                {page().search ? appText.noMatches : props.empty}
              </p>
            }
          >
            {props.children}
          </Show>
          <Show when={props.list.hasMore()}>
            <div class="paged-more">
              <ActionButton onClick={props.list.more}>{appText.showMore}</ActionButton>
            </div>
          </Show>
        </div>
      )}
    </Loaded>
  );
}

/** A list of `Item` rows. With `search`, the label of a search field, the field appears once the list is long enough to need it. */
export function PagedList<Entry>(props: { list: Paged<Entry>; empty: string; search?: string; children: (entry: Entry) => JSX.Element }) {
  let wasLong = false;
  const isLong = (): boolean => (wasLong ||= props.list.hasMore() || props.list.items().length > 5);
  return (
    <>
      <Show when={isLong() && props.search}>{(label) => <SearchField label={label()} list={props.list} />}</Show>
      <PagedFrame list={props.list} empty={props.empty}>
        <ul class="items">
          <For each={props.list.items()}>{(entry) => props.children(entry)}</For>
        </ul>
      </PagedFrame>
    </>
  );
}

/** A row of a list, with its controls as `children`. */
export function Item(props: { title: JSX.Element; detail?: JSX.Element; children?: JSX.Element }) {
  return (
    <li class="item">
      <div class="item-text">
        <div class="item-title">{props.title}</div>
        <div class="item-detail">{props.detail}</div>
      </div>
      <div class="item-actions">{props.children}</div>
    </li>
  );
}
