// Page helpers that both scripts share.

/** Returns whether the page is served from the developer's own machine. */
export const isLocal = (): boolean => /^(localhost|127(\.\d+){3}|\[::1\]|)$/.test(location.hostname);

/** Returns a pattern that matches any extension in a comma-separated list. */
export const extensionPattern = (list: string): RegExp => RegExp("\\.(" + list.replace(/[,\s]+/g, "|") + ")$", "i");

/** Listens for clicks with the left and middle mouse buttons. */
export function watchClicks(onClick: (target: Element) => void): void {
  const listen = (event: Event): void => {
    if (event.target instanceof Element && (event as MouseEvent).button < 2) onClick(event.target);
  };
  document.addEventListener("click", listen);
  document.addEventListener("auxclick", listen);
}
