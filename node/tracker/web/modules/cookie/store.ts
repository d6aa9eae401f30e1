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
  const visitor = read(visitorCookie);
  return visitor ? { visitor, user: read(userCookie) } : undefined;
}

/** Stores the identity, or renews its lifetime. */
export function writeIdentity({ visitor, user }: Identity): void {
  write(visitorCookie, visitor, cookieDomain());
  write(userCookie, user, cookieDomain());
}

/** Deletes the cookies on every possible domain, because finding the right one would write a cookie without consent. */
export function deleteIdentity(): void {
  for (const domain of [...parentDomains(), ""]) {
    write(visitorCookie, "", domain);
    write(userCookie, "", domain);
  }
}

/**
 * Returns the widest domain that accepts a cookie, or an empty string for a host such as `localhost`. Browsers reject public suffixes
 * such as `co.uk`, so no list is needed.
 */
export function cookieDomain(): string {
  knownDomain ??= parentDomains().find((domain) => {
    write(probeCookie, "1", domain);
    const isAccepted = read(probeCookie);
    write(probeCookie, "", domain);
    return isAccepted;
  });
  return knownDomain || "";
}

/** Returns the page's host and its parents below the top-level domain, shortest first. */
function parentDomains(): string[] {
  const labels = location.hostname.split(".");
  return labels.slice(1).map((_, index) => labels.slice(-index - 2).join("."));
}

function read(name: string): string {
  try {
    return new RegExp(`(?:^|; )${name}=([\\w-]{1,64})(?:;|$)`).exec(document.cookie)?.[1] || "";
  } catch {
    // Sandboxed frames cannot use cookies.
    return "";
  }
}

/** An empty value deletes the cookie. */
function write(name: string, value: string, domain: string): void {
  const scope = (domain && `; Domain=${domain}`) + (location.protocol === "https:" ? "; Secure" : "");
  try {
    // biome-ignore lint/suspicious/noDocumentCookie: the Cookie Store API is asynchronous and needs HTTPS.
    document.cookie = `${name}=${value}; Max-Age=${value ? lifetimeSeconds : 0}; Path=/; SameSite=Lax${scope}`;
  } catch {
    // Sandboxed frames cannot use cookies.
  }
}
