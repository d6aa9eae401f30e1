// The pages of the application and their URLs.

import { basePath, withoutBase } from "./base_path";

/** The pages of the Explore tab. */
export const analysisPages = ["funnels", "journeys", "retention", "attribution", "compare", "experiments"] as const;

export const isAnalysisPage = (page: string): boolean => analysisPages.some((name) => name === page);

/** The pages that share a period and filters. */
export const reportPages = ["dashboard", "sales", "audience", "content", ...analysisPages, "visits"] as const;
export type ReportPage = (typeof reportPages)[number];

export type SitePage = ReportPage | "setup" | "settings";

export type Route =
  | { page: "home" | "sign-in" | "sign-up" | "forgot-password" | "link" | "new-site" | "teams" | "unknown" }
  | { page: "account" | "admin"; section: string }
  | { page: "team"; id: number; section: string }
  | { page: "site"; domain: string; view: SitePage; section: string };

const withSection = (path: string, section: string): string => (section ? `${path}/${section}` : path);

const home = basePath + "/";

export const paths = {
  home,
  signUp: basePath + "/-/sign-up",
  forgotPassword: basePath + "/-/forgot-password",
  link: basePath + "/-/link",
  newSite: basePath + "/-/sites/new",
  teams: basePath + "/-/teams",
  signIn: (next = home): string => basePath + "/-/sign-in" + (next === home ? "" : "?next=" + encodeURIComponent(next)),
  account: (section = ""): string => withSection(basePath + "/-/account", section),
  admin: (section = ""): string => withSection(basePath + "/-/admin", section),
  quota: (domain: string): string => `${paths.admin("quotas")}?site=${encodeURIComponent(domain)}`,
  teamQuota: (id: number): string => `${paths.admin("quotas")}?team=${id}`,
  team: (id: number, section = ""): string => withSection(`${basePath}/-/teams/${id}`, section),
  site: (domain: string): string => home + encodeURIComponent(domain),
  report: (domain: string, page: ReportPage): string => paths.site(domain) + (page === "dashboard" ? "" : `/-/${page}`),
  setup: (domain: string): string => `${paths.site(domain)}/-/setup`,
  settings: (domain: string, section = ""): string => withSection(`${paths.site(domain)}/-/settings`, section),
};

const unknown: Route = { page: "unknown" };

export function readRoute(url: URL): Route {
  const path = withoutBase(url.pathname);
  if (path === null) return unknown;
  let parts: string[];
  try {
    parts = path.split("/").filter(Boolean).map(decodeURIComponent);
  } catch {
    // The path has an invalid escape sequence.
    return unknown;
  }
  const [first, ...rest] = parts;
  if (first === undefined) return url.searchParams.has("ring") ? { page: "admin", section: "cluster" } : { page: "home" };
  return first === "-" ? readApplicationRoute(rest) : readSiteRoute(first, rest);
}

function readApplicationRoute([page, second = "", third = "", ...rest]: string[]): Route {
  if (rest.length > 0) return unknown;
  if (page === "teams" && /^\d{1,15}$/.test(second)) return { page: "team", id: Number(second), section: third };
  if (third) return unknown;
  if (page === "account" || page === "admin") return { page, section: second };
  if (page === "sites" && second === "new") return { page: "new-site" };
  const simple = (["sign-in", "sign-up", "forgot-password", "link", "teams"] as const).find((name) => name === page);
  return simple && !second ? { page: simple } : unknown;
}

function readSiteRoute(domain: string, [separator, view, section = "", ...rest]: string[]): Route {
  if (separator === undefined) return { page: "site", domain, view: "dashboard", section };
  if (separator !== "-" || rest.length > 0) return unknown;
  const known = ([...reportPages.slice(1), "setup", "settings"] as const).find((name) => name === view);
  return known && (known === "settings" || !section) ? { page: "site", domain, view: known, section } : unknown;
}

/** Returns the path and query of `next` if it is a page of this application, and the home page otherwise. */
export function safeNext(next: string | null): string {
  const base = "http://application.invalid";
  if (!next?.startsWith("/")) return home;
  try {
    const url = new URL(next, base);
    // A path such as `/.//example.org` is normalized to `//example.org`, which names another host.
    const isLocal = url.origin === base && !url.pathname.startsWith("//");
    return isLocal && !["unknown", "sign-in", "sign-up"].includes(readRoute(url).page) ? url.pathname + url.search : home;
  } catch {
    return home;
  }
}
