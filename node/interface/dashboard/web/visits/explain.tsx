// Opens any number into the visits behind it. The list itself is loaded on demand.

import { createContext, createEffect, createSignal, type JSX, on, useContext } from "solid-js";
import type { AnalysisCell } from "../api/generated";
import type { Query, Site } from "../api/types";
import { lazyPage } from "../app/lazy";
import { url } from "../app/router";
import type { ApiFilter } from "../model/filters";
import { text } from "../text";
import { Show } from "../view/conditional";
import { Dialog } from "../view/dialog";
import type { QueryContext } from "../view/query_context";
import { useClient } from "../view/session";

const Explanation = lazyPage(() => import("./explanation"));

export interface ExplainOptions {
  title: string;
  /** Filters that apply in addition to those of the page. */
  filters?: ApiFilter[] | undefined;
  /** Replaces the filters of the page. */
  baseFilters?: ApiFilter[] | undefined;
  /** Replaces the period of the page. */
  range?: Query["date_range"] | undefined;
  /** Restricts the period to the bucket with the index `at` of a chart. */
  bucket?: { labels: string[]; at: number } | undefined;
  /** The metric's name in the API. */
  metric?: string | undefined;
  cell?: AnalysisCell | undefined;
}

const ExplainContext = createContext<((options: ExplainOptions) => void) | null>(null);

/** Returns a function that opens the visits behind a number, or `null` if the caller may not see individuals. */
export const useExplain = () => useContext(ExplainContext);

export function ExplainProvider(props: { site: Site; context: QueryContext; children: JSX.Element }) {
  const client = useClient();
  const [opened, setOpened] = createSignal<ExplainOptions | null>(null);
  createEffect(on(url, () => setOpened(null)));
  return (
    <ExplainContext.Provider value={client.rights.canRead ? setOpened : null}>
      {props.children}
      <Show when={opened()} keyed>
        {(options) => (
          <Dialog title={options.title} isWide onClose={() => setOpened(null)}>
            <Explanation options={options} site={props.site} context={props.context} />
          </Dialog>
        )}
      </Show>
    </ExplainContext.Provider>
  );
}

/** Shows a number as a button that opens its visits. A table that handles the arrow keys sets `tabindex` to -1. */
export function Explain(props: ExplainOptions & { tabindex?: number; children: JSX.Element }) {
  const explain = useExplain();
  const open = (event: MouseEvent): void => {
    // A click on the surrounding row filters the page.
    event.stopPropagation();
    const { title, filters, baseFilters, range, bucket, metric, cell } = props;
    explain?.({ title, filters, baseFilters, range, bucket, metric, cell });
  };
  return (
    <Show when={explain} fallback={props.children}>
      <button
        type="button"
        class="explain"
        aria-haspopup="dialog"
        title={text.explain.of(props.title)}
        tabindex={props.tabindex}
        onClick={open}
      >
        {props.children}
      </button>
    </Show>
  );
}
