// Reads and writes the cookies.

export interface Identity {
  visitor: string;
  /** A checksum of the identified user's ID, which detects a change of user. It is empty for an anonymous visitor. */
  user: string;
}

const visitorCookie = "ringtail_id";
const userCookie = "ringtail_user";
const probeCookie = "ringtail_probe";
const lifetimeSeconds = 365 * 86_400;

let knownDomain: string | undefined;

export function readIdentity(): Identity | undefined {
  const visitor = readCookie(visitorCookie);
  return visitor ? { visitor, user: readCookie(userCookie) } : undefined;
}

/** Stores the identity, or renews its lifetime. */
export function writeIdentity({ visitor, user }: Identity): void {
  writeCookie(visitorCookie, visitor, cookieDomain());
  writeCookie(userCookie, user, cookieDomain());
}

export const deleteIdentity = (): void => deleteCookies(visitorCookie, userCookie);

/** Deletes cookies on every possible domain, because finding the right one would write a cookie without consent. */
export function deleteCookies(...names: string[]): void {
  for (const domain of [...parentDomains(), ""]) for (const name of names) writeCookie(name, "", domain);
}

/**
 * Returns the widest domain that accepts a cookie, or an empty string for a host such as `localhost`. Browsers reject public suffixes
 * such as `co.uk`, so no list is needed.
 */
export function cookieDomain(): string {
  knownDomain ??= parentDomains().find((domain) => {
    writeCookie(probeCookie, "1", domain);
    const isAccepted = readCookie(probeCookie);
    writeCookie(probeCookie, "", domain);
    return isAccepted;
  });
  return knownDomain || "";
}

/** Returns the page's host and its parents below the top-level domain, shortest first. */
function parentDomains(): string[] {
  const labels = location.hostname.split(".");
  return labels.slice(1).map((_, index) => labels.slice(-index - 2).join("."));
}

/** `name` and `value` are patterns. Returns the group in `value`, or an empty string. */
export function readCookie(name: string, value = "([\\w-]{1,64})"): string {
  try {
    return new RegExp(`(?:^|; )${name}=${value}(?:;|$)`).exec(document.cookie)?.[1] || "";
  } catch {
    // Sandboxed frames cannot use cookies.
    return "";
  }
}

/** An empty value deletes the cookie. */
export function writeCookie(name: string, value: string, domain: string, seconds = lifetimeSeconds): void {
  const scope = (domain && `; Domain=${domain}`) + (location.protocol === "https:" ? "; Secure" : "");
  try {
    // biome-ignore lint/suspicious/noDocumentCookie: the Cookie Store API is asynchronous and needs HTTPS.
    document.cookie = `${name}=${value}; Max-Age=${value ? seconds : 0}; Path=/; SameSite=Lax${scope}`;
  } catch {
    // Sandboxed frames cannot use cookies.
  }
}
