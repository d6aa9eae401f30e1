// `data-titles`: adds the document's title to page views.
//
// Most routers change the URL before the title. The view of a new route therefore waits briefly, and later events wait behind it.

import type { ModuleContext, Send } from "../module";
import { onLeave, parseUrl } from "./support/page";

const waitingMsMax = 500;
/** Titles are remembered for the page views that wait for consent. */
const rememberedPagesMax = 20;

export default function addTitles(...[hooks, settings]: ModuleContext): void {
  const { send, reset } = hooks;
  const pageOf = (url?: URL | Location): string => (url ? url.pathname + (settings.hash == null ? "" : url.hash) : "");
  const titles = new Map([[pageOf(location), document.title]]);
  let lastTitle = document.title;
  /** The page on which the title last changed. */
  let titledPage = pageOf(location);
  const waiting: Parameters<Send>[] = [];
  let timer: number | undefined;

  const flush = (): void => {
    clearTimeout(timer);
    for (const [event, callback] of waiting.splice(0)) {
      if (event.n === "pageview") event.title ??= titleOf(event.u) || undefined;
      send(event, callback);
    }
  };
  const titleOf = (url: string): string | undefined => {
    const page = pageOf(parseUrl(url));
    // The URL of a manual page view may differ from the address of its page.
    return page === pageOf(location) ? document.title : (titles.get(page) ?? (settings.manual == null ? undefined : document.title));
  };

  new MutationObserver(() => {
    if (document.title === lastTitle || !document.title) return;
    lastTitle = document.title;
    titledPage = pageOf(location);
    titles.set(titledPage, lastTitle);
    if (titles.size > rememberedPagesMax) titles.delete(titles.keys().next().value!);
    flush();
  }).observe(document.head, { childList: true, characterData: true, subtree: true });

  hooks.send = (event, callback) => {
    const isView = event.n === "pageview";
    if (isView) flush();
    if (waiting.push([event, callback]) > 1) return;
    const expectsTitle = isView && event.title == null && titledPage !== pageOf(location) && !document.hidden;
    if (expectsTitle) timer = setTimeout(flush, waitingMsMax);
    else flush();
  };
  hooks.reset = (command) => {
    if (command === "consent") waiting.length = 0;
    flush();
    reset(command);
  };
  onLeave(flush);
}
