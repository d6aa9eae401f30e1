// A card with the top values of a dimension, with tabs, a search field and a download.

import { createEffect, createMemo, createSignal, createUniqueId, For, type JSX, on, onCleanup } from "solid-js";
import { rowsMax } from "../model/csv";
import { dimensionLabel } from "../model/dimensions";
import { formatShort } from "../model/format";
import { showsTab } from "../model/guest_queries";
import { type Column, type ColumnName, columnScopes, type PanelName, type Tab, withoutUnmeasured } from "../model/panels";
import { text } from "../text";
import { Show } from "./conditional";
import { Download } from "./download";
import { Icon } from "./icon";
import { List } from "./list";
import { createPanelRows } from "./panel_rows";
import { Progress } from "./progress";
import type { PanelProps } from "./query_context";
import { useClient } from "./session";
import { Tabs } from "./tabs";

/** A row takes two lines on a phone, so the page shows fewer rows and no map there. */
export const isPhone = matchMedia("(max-width: 480px)").matches;
const initialRows = isPhone ? 5 : 9;
const rowsPerPage = 50;
const typingPauseMs = 250;
/** The value of the menu's last option. No dimension has this name. */
const other = "other";

interface PanelOptions extends PanelProps {
  name: string;
  /** The title of a panel that has no `PanelName`. */
  label?: string;
  /** An explanation below the list. */
  hint?: JSX.Element;
  tabs: Tab[];
  /** Whether the card takes the full width of the page. */
  isWide?: boolean;
  /** The initial sort column. The default is the first column. */
  sorted?: ColumnName;
  showsFlags?: boolean;
  ref?: (card: HTMLElement) => void;
  /** The label of the drop-down menu of tabs. */
  menu?: string;
  /** Renders content before the list. */
  renderVisual?: (dimension: string, column: Column) => JSX.Element;
  /** Renders content in place of an empty list. */
  whenEmpty?: (dimension: string) => JSX.Element;
  /** Called when the user selects the menu option to enter another property. */
  onOther?: (() => void) | undefined;
  /** A dimension to switch to whenever this value changes. */
  forcedDimension?: string | null;
}

/** Shows the tabs that the caller may see, or nothing if there are none. */
export function Panel(props: PanelOptions) {
  const { guestScope } = useClient();
  const tabs = createMemo(() => {
    const [first, ...others] = props.tabs.filter((tab) => showsTab(guestScope, tab));
    return first && [first.isInMenu ? { ...first, isInMenu: false } : first, ...others];
  });
  return <Show when={tabs()}>{(tabs) => <PanelCard {...props} tabs={tabs()} />}</Show>;
}

function PanelCard(props: PanelOptions) {
  const id = createUniqueId();
  const label = (): string => props.label ?? text.panels[props.name as PanelName];
  const [chosen, setDimension] = createSignal(props.tabs[0]!.dimension);
  const [limit, setLimit] = createSignal(initialRows);
  const [sorted, setSorted] = createSignal<ColumnName>(props.sorted ?? "visitors");
  /** `null` while the search field is hidden. */
  const [search, setSearch] = createSignal<string | null>(null);
  const [isAtEnd, setAtEnd] = createSignal(true);
  const tab = createMemo((): Tab => props.tabs.find((tab) => tab.dimension === chosen()) ?? props.tabs[0]!);
  const dimension = (): string => tab().dimension;
  const hasTabs = (): boolean => props.tabs.length > 1 || !!props.onOther;
  const plain = (): Tab[] => props.tabs.filter((tab) => !tab.isInMenu);
  const inMenu = (): Tab[] => props.tabs.filter((tab) => tab.isInMenu);
  let body!: HTMLDivElement;
  let searchButton!: HTMLButtonElement;

  createEffect(() => {
    if (props.forcedDimension) setDimension(props.forcedDimension);
  });
  // An expanded or searched list is reset when the site or dimension changes.
  const subject = createMemo(() => JSON.stringify([props.context.site_id, dimension()]));
  const reset = (): void => {
    setLimit(initialRows);
    setSearch(null);
  };
  createEffect(on(subject, reset, { defer: true }));

  const rows = createPanelRows(props, { tab, sorted, limit, search: () => search() ?? "" });
  const { shown } = rows;
  // An empty list has no headings, so the user could not leave a sort column that has no data.
  createEffect(
    on(shown, () => {
      if (rows.sortColumn().scope !== "all" && rows.isPrimaryEmpty()) setSorted(props.sorted ?? "visitors");
    }),
  );
  const hidden = (): number => Math.max(0, shown().total - shown().rows.length);
  const isOpen = (): boolean => limit() > initialRows;
  const measure = (): void => void setAtEnd(body.scrollTop + body.clientHeight >= body.scrollHeight - 4);
  createEffect(on(shown, () => isOpen() && measure()));

  return (
    <section
      ref={(card) => props.ref?.(card)}
      class="card panel"
      classList={{ "is-loading": rows.isLoading(), "is-wide": !!props.isWide }}
      aria-label={label()}
      data-testid={"panel-" + props.name}
    >
      <Progress isSlow={rows.isSlow()} />
      <header class="panel-head">
        <Show when={hasTabs()} fallback={<h2 class="panel-title">{label()}</h2>}>
          <Tabs
            class="tabs"
            label={label()}
            controls={id}
            selected={dimension()}
            onSelect={setDimension}
            items={plain().map((tab) => ({ id: tab.dimension, label: tabLabel(tab.dimension) }))}
          />
        </Show>
        <Show when={inMenu().length > 0 || props.onOther}>
          <select
            class="tab-select"
            classList={{ "is-selected": !!tab().isInMenu }}
            aria-label={props.menu}
            onChange={(event) => {
              const { value } = event.currentTarget;
              if (value !== other) return void setDimension(value);
              event.currentTarget.value = tab().isInMenu ? dimension() : "";
              props.onOther?.();
            }}
          >
            <option value="" selected={!tab().isInMenu} disabled hidden>
              {props.menu}
            </option>
            <For each={inMenu()}>
              {(tab) => (
                <option value={tab.dimension} selected={tab.dimension === dimension()}>
                  {dimensionLabel(tab.dimension)}
                </option>
              )}
            </For>
            <Show when={props.onOther}>
              <option value={other}>{text.filter.otherProperty}</option>
            </Show>
          </select>
        </Show>
        <div class="tools">
          <button
            ref={searchButton}
            type="button"
            class="quiet"
            aria-label={text.panels.search(label())}
            title={text.panels.search(label())}
            aria-expanded={search() !== null}
            onClick={() => setSearch(search() === null ? "" : null)}
          >
            <Icon name="search" />
          </button>
          <Download
            label={dimensionLabel(dimension())}
            queries={() => columnScopes.map((scope) => [scope, rows.rowsQuery(scope, rowsMax)])}
          />
        </div>
      </header>
      <Show when={search() !== null}>
        <SearchField
          label={text.panels.search(label())}
          onSearch={setSearch}
          onClose={() => {
            setSearch(null);
            searchButton.focus();
          }}
        />
      </Show>
      <div
        ref={body}
        id={id}
        role={hasTabs() ? "tabpanel" : undefined}
        class="panel-body"
        classList={{ "is-open": isOpen() }}
        onScroll={measure}
      >
        <Show
          when={!rows.error()}
          fallback={
            <p class="note warning" role="alert">
              {rows.error()}
            </p>
          }
        >
          {props.renderVisual?.(dimension(), rows.sortColumn())}
          <Show when={rows.hasResponse()} fallback={<Skeleton />}>
            <Show
              when={shown().rows.length > 0}
              fallback={
                (!search() && !props.features.isLimited && props.whenEmpty?.(dimension())) || (
                  <p class="note muted" role="status">
                    {search() ? text.filter.noValue : props.features.isLimited ? text.guests.noRows : text.panels.nothing}
                  </p>
                )
              }
            >
              <List
                dimension={shown().tab.dimension}
                columns={withoutUnmeasured(shown().columns, shown().rows)}
                rows={shown().rows}
                sorted={rows.sortColumn()}
                onSort={setSorted}
                isCompared={shown().rows.some((row) => row.change !== null)}
                hasRevenue={props.context.hasRevenue}
                selectionOf={(column) => ({ baseFilters: rows.rowsQuery(column.scope, 1)?.filters ?? [], metric: column.apiName })}
                isEstimate={rows.isEstimate}
                visitors={props.visitors}
                currency={props.currency}
                showsFlags={!!props.showsFlags}
                filters={props.filters}
                onPick={props.onPick}
              />
            </Show>
          </Show>
        </Show>
      </div>
      <Show when={hidden() > 0 || isOpen()}>
        <footer class="panel-foot" classList={{ "has-more-below": isOpen() && !isAtEnd() }}>
          <Show when={isOpen()}>
            <span class="muted">{text.panels.shown(formatShort(shown().rows.length), formatShort(shown().total))}</span>
          </Show>
          <Show when={hidden() > 0}>
            <button type="button" class="quiet" onClick={() => setLimit((isOpen() ? limit() : 0) + rowsPerPage)}>
              {text.panels.more(formatShort(hidden()))}
            </button>
          </Show>
          <Show when={isOpen()}>
            <button type="button" class="quiet" onClick={() => setLimit(initialRows)}>
              {text.panels.fewer}
            </button>
          </Show>
        </footer>
      </Show>
      <Show when={shown().rows.length > 0 && props.hint}>{(hint) => <p class="panel-hint muted">{hint()}</p>}</Show>
      <Show when={rows.importGap()}>{(gap) => <p class="panel-hint muted">{text.imported[gap()]}</p>}</Show>
    </section>
  );
}

const tabLabel = (dimension: string): string =>
  (text.panels.tabs as Partial<Record<string, string>>)[dimension] ?? dimensionLabel(dimension);

/** Reports its text after a pause in typing. */
function SearchField(props: { label: string; onSearch: (search: string) => void; onClose: () => void }) {
  let timer: ReturnType<typeof setTimeout> | undefined;
  onCleanup(() => clearTimeout(timer));
  return (
    <input
      ref={(input) => queueMicrotask(() => input.focus())}
      type="search"
      class="panel-search"
      aria-label={props.label}
      placeholder={text.filter.find}
      spellcheck={false}
      autocomplete="off"
      onInput={({ currentTarget: { value } }) => {
        clearTimeout(timer);
        timer = setTimeout(() => props.onSearch(value.trim()), typingPauseMs);
      }}
      onKeyDown={(event) => event.key === "Escape" && props.onClose()}
    />
  );
}

function Skeleton() {
  return (
    <div class="skeleton-rows" aria-hidden="true">
      <For each={[92, 71, 60, 44, 31]}>
        {(width) => (
          <svg viewBox="0 0 100 1" preserveAspectRatio="none" aria-hidden="true">
            <rect width={width} height="1" />
          </svg>
        )}
      </For>
    </div>
  );
}
