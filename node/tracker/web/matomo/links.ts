// Tracks outbound links and downloads with Matomo's settings and class names.

import { defaultTypes } from "../links";
import { parseUrl } from "../modules/support/page";
import { extensionPattern, watchClicks } from "../page";

/** Matomo accepts a list as an array, or as a string with `|` between the entries. */
const toList = (list: unknown): string[] => (Array.isArray(list) ? list.map(String) : String(list).split("|"));

export function createLinkMethods(trackLink: (url: string, type: string) => void) {
  let isEnabled = false;
  let extensions = [defaultTypes];
  /** The site's other hosts. An entry that starts with a dot includes subdomains. */
  let domains: string[] = [];

  const isOwn = (host: string): boolean =>
    host === location.hostname || domains.some((domain) => (domain[0] === "." ? `.${host}`.endsWith(domain) : host === domain));
  const onClick = (target: Element): void => {
    const link = target.closest("a[href],area[href]") as HTMLAnchorElement | null;
    if (!link || !/^https?:$/.test(link.protocol)) return;
    const hasClass = (name: string): boolean => new RegExp(`(^|\\s)(matomo|piwik)[_-]${name}(\\s|$)`).test(link.className);
    if (hasClass("ignore")) return;
    const isFile = hasClass("download") || link.hasAttribute("download") || extensionPattern(extensions.join()).test(link.pathname);
    if (hasClass("link") || (!isFile && !isOwn(link.hostname))) trackLink(link.href, "link");
    else if (isFile) trackLink(link.href, "download");
  };
  return {
    enableLinkTracking(): void {
      // Single-page apps call this again after each route change.
      if (!isEnabled) watchClicks(onClick);
      isEnabled = true;
    },
    setDomains(list: unknown): void {
      domains = toList(list).map((domain) => domain.toLowerCase().replace(/^(https?:\/\/)?\*?|[:/].*/g, ""));
    },
    setDownloadExtensions(list: unknown): void {
      extensions = toList(list);
    },
    addDownloadExtensions(list: unknown): void {
      extensions.push(...toList(list));
    },
  };
}

/** Returns the name and the properties of our tracker's event. The query string is omitted, because it may contain secrets. */
export function linkEvent(address: string, type: unknown): [name: string, properties: { url: string }] {
  const url = (parseUrl(address)?.href || address).replace(/[?#].*/, "");
  return [type === "download" ? "File Download" : "Outbound Link: Click", { url }];
}
