// `data-search`: adds the site search term in the URL to page views.
//
// A new query string on the same path is not a page view, so further searches in a single-page app are `search` events.

import type { ModuleContext } from "../module";
import { onLeave, parseUrl, splitList } from "./support/page";

/** These are the parameters that Google Analytics reads. */
const defaultParameters = "q,s,search,query,keyword";
/** Some search fields update the URL on every keystroke. */
const typingPauseMs = 1_000;

export default function addSearchTerms(...[hooks, settings, api]: ModuleContext): void {
  const { send } = hooks;
  const parameters = splitList(settings.search || defaultParameters);
  hooks.send = (event, callback) => {
    if (event.n === "pageview") event.search_term ??= findTerm(event.u, parameters);
    send(event, callback);
  };
  // With hash routing, every new URL is a page view.
  if (settings.manual == null && settings.hash == null) watchQuery(parameters, (url, term) => api("search", { url, search_term: term }));
}

function findTerm(address: string, parameters: string[]): string | undefined {
  const url = parseUrl(address);
  if (!url) return undefined;
  // Hash routers put the query string into the fragment.
  const query = new URLSearchParams(url.search + "&" + url.hash.replace(/^[^?]*\??/, ""));
  return parameters.map((name) => query.get(name)?.trim()).find(Boolean);
}

/** Reports each new search term that appears in the URL while the path stays the same. */
function watchQuery(parameters: string[], report: (url: string, term: string) => void): void {
  const read = () => {
    const url = location.href.split("#")[0]!;
    return { url, path: location.pathname, term: findTerm(url, parameters) };
  };
  let current = read();
  let countedTerm = current.term;
  let timer: number | undefined;

  const flush = (): void => {
    if (current.term && current.term !== countedTerm) report(current.url, current.term);
    countedTerm = current.term;
  };
  const update = (): void => {
    const next = read();
    clearTimeout(timer);
    if (next.path === current.path) timer = setTimeout(flush, typingPauseMs);
    else {
      flush();
      countedTerm = next.term;
    }
    current = next;
  };
  for (const method of ["pushState", "replaceState"] as const) {
    const original = history[method];
    history[method] = function (...state) {
      original.apply(this, state);
      update();
    };
  }
  addEventListener("popstate", update);
  onLeave(flush);
}
