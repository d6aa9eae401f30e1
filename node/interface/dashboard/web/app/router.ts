// The current URL as a signal, and navigation without page loads.

import { createSignal } from "solid-js";
import { takeCredential } from "../model/address";
import { basePath, withoutBase } from "../model/base_path";
import { readRoute } from "../model/routes";

// A node that is opened without its proxy also serves every page below the base path.
const startPath = basePath + (withoutBase(location.pathname) ?? location.pathname);
if (startPath !== location.pathname) history.replaceState(null, "", startPath + location.search + location.hash);

const [url, setUrl] = createSignal(new URL(location.href));

export { url };

/** True if the page is shown in another site's frame. It then uses no cookies and shows only the dashboard. */
export const isEmbedded = url().searchParams.has("embed");

/** While this holds a question, the user must confirm it before another page of the application opens. */
const [leaveQuestion, setLeaveQuestion] = createSignal<string | null>(null);

export { setLeaveQuestion };

/** Opens a page of the application. `path` may include a query and a fragment. */
export function navigate(path: string, { replace = false } = {}): void {
  const next = new URL(path, location.href);
  if (isEmbedded && !next.searchParams.has("embed")) next.search = "embed" + next.search.replace("?", "&");
  const isNewPage = next.pathname !== location.pathname;
  const question = leaveQuestion();
  if (isNewPage && !replace && question && !confirm(question)) return;
  history[replace || next.href === location.href ? "replaceState" : "pushState"](null, "", next);
  setUrl(next);
  if (isNewPage && !replace) scrollTo(0, 0);
}

/** Follows the history buttons, and turns clicks on links to pages of the application into `navigate` calls. */
export function startRouter(): void {
  addEventListener("popstate", () => {
    const next = new URL(location.href);
    // Opening a shared link on the page that it names changes only the fragment, but it must start a session.
    if (takeCredential(next)) location.reload();
    else setUrl(next);
  });
  addEventListener("click", (event) => {
    const link = event.target instanceof Element ? event.target.closest("a") : null;
    const isPlainClick = event.button === 0 && !(event.metaKey || event.ctrlKey || event.shiftKey || event.altKey);
    if (!link || !isPlainClick || event.defaultPrevented || link.target || link.hasAttribute("download")) return;
    if (link.origin !== location.origin) return;
    const target = new URL(link.href);
    if (readRoute(target).page === "unknown" || takeCredential(target)) return;
    event.preventDefault();
    navigate(target.pathname + target.search + target.hash);
  });
}
