// The path below which a proxy serves the application, such as `/stats`.

/** The node links to its scripts as `BASE/assets/VERSION/NAME`. The path is empty if `public_url` has none. */
export const basePath = /^https?:\/\/[^/]+(.*)\/assets\/[^/]+\/[^/]+$/.exec(import.meta.url)?.[1] ?? "";

/** Returns the rest of a path after the base path, or `null` if the path belongs to another application on this host. */
export const withoutBase = (path: string, base = basePath): string | null =>
  path === base || path.startsWith(base + "/") ? path.slice(base.length) || "/" : null;
