// Tracks page views, both for page loads and for client-side route changes.

import { currentView } from "./engagement";

/** With `isHashRouted`, the fragment also identifies a page. Returns a function that counts the current page if it was missed. */
export function watchRoutes(track: (name: string) => void, isHashRouted: boolean): () => void {
  let last = "";
  /** The path identifies a page (the full URL with hash routing), so a changed query string is not a page view. */
  const name = (): string => (isHashRouted ? location.href : location.pathname);
  const view = (): void => {
    last = name();
    track("pageview");
  };
  const viewIfNew = (): void => {
    // A page without a first view is still hidden. It is counted with its current URL when it becomes visible.
    if (last && last !== name()) view();
  };

  const push = history.pushState;
  history.pushState = function (...state) {
    push.apply(this, state);
    viewIfNew();
  };
  addEventListener("popstate", viewIfNew);
  if (isHashRouted) addEventListener("hashchange", viewIfNew);
  // The back button can restore a page from the back-forward cache without running the script again.
  addEventListener("pageshow", (event) => event.persisted && view());

  // A prerendered page or background tab is not counted until it is visible.
  const show = (): void => {
    if (!last && !document.hidden) view();
  };
  show();
  document.addEventListener("visibilitychange", show);
  return () => {
    if (last && !currentView) view();
  };
}
