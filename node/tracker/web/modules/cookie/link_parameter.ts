// The URL parameter that carries an identity to another domain: `_ringtail=VISITOR.USER.TIME.CHECKSUM`.
//
// It expires quickly and is tied to the browser's version and language, so that a shared link does not merge two people.

import { parseUrl } from "../support/page";
import { checksum } from "./checksum";
import { cookieDomain, type Identity } from "./store";

export const parameter = "_ringtail";
const ageMsMax = 120_000;

function encode({ visitor, user }: Identity, timeMs: number): string {
  const content = [visitor, user, timeMs.toString(36)].join(".");
  return content + "." + checksum(content + navigator.userAgent + navigator.language);
}

/** Adds the parameter, unless the URL's host can read the cookie. */
export function addIdentity(address: string, identity: Identity): string {
  const url = parseUrl(removeParameter(String(address)));
  if (!url || `.${url.hostname}`.endsWith(`.${cookieDomain() || location.hostname}`)) return address;
  url.search += `${url.search && "&"}${parameter}=${encode(identity, Date.now())}`;
  return url.href;
}

/** Removes the parameter from the address bar, and returns its identity if it is valid. */
export function takeIdentity(): Identity | undefined {
  const value = new URLSearchParams(location.search).get(parameter);
  if (value == null) return undefined;
  history.replaceState(history.state, "", removeParameter(location.href));
  const [, visitor, user = "", time = ""] = /^([\w-]{1,64})\.(\w{0,7})\.(\w+)\./.exec(value) || [];
  if (!visitor) return undefined;
  const timeMs = parseInt(time, 36);
  return Math.abs(Date.now() - timeMs) < ageMsMax && value === encode({ visitor, user }, timeMs) ? { visitor, user } : undefined;
}

/** Keeps the other parameters as they are. `URLSearchParams` would encode them again, which can break a signed URL. */
export function removeParameter(address: string): string {
  return address.replace(/^([^?#]*)\?([^#]*)/, (_, base: string, query: string) => {
    const others = query.split("&").filter((pair) => !pair.startsWith(parameter + "="));
    return others.length ? `${base}?${others.join("&")}` : base;
  });
}
