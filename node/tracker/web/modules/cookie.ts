// `data-cookie`: keeps a random visitor ID in a first-party cookie. The cookie is written only when an event is sent, so it follows
// consent and the ignore rules.

import { uuid } from "../delivery";
import type { Beacon, ModuleContext } from "../module";
import { checksum } from "./cookie/checksum";
import { addIdentity, removeParameter, takeIdentity } from "./cookie/link_parameter";
import { decorateNavigation } from "./cookie/navigation";
import { deleteIdentity, type Identity, readIdentity, writeIdentity } from "./cookie/store";
import { parseUrl, splitList } from "./support/page";

/** The user ids of visitors who are not logged in. The node has the same list. */
const placeholderUser = /^(\[object Object\]|anonymous|false|guest|none|null|undefined|unknown)$/i;

export default function addVisitorIds(...[hooks, settings, api]: ModuleContext): void {
  const { send, reset } = hooks;
  const isLinked = matchDomains(settings.cookie ? splitList(`${settings.cookie},${settings.domain || ""}`) : []);
  /** The identity from the link that led here, until it is stored. */
  let linked = takeIdentity();
  if (document.referrer && !isLinked(document.referrer)) linked = undefined;
  /** The visitors of the first and the latest page view. Measurements of a page stay with its visitor after a logout. */
  let viewers: { first?: string; latest?: string } = {};

  const visitorOf = (event: Beacon): string | undefined => {
    // A measurement writes no cookie, because consent may have been withdrawn in another tab.
    if (event.n === "engagement") return event.vitals ? viewers.first : viewers.latest;
    writeIdentity(identityOf(event.user_id, linked || readIdentity()));
    linked = undefined;
    // If cookies are blocked, the result is undefined, and the node uses its daily hash.
    const visitor = readIdentity()?.visitor;
    if (event.n === "pageview") viewers = { first: viewers.first || visitor, latest: visitor };
    return visitor;
  };
  hooks.send = (event, callback) => {
    const visitor = visitorOf(event);
    if (visitor) event.visitor = visitor;
    if (event.r) event.r = isLinked(event.r) ? undefined : removeParameter(event.r);
    event.u = removeParameter(String(event.u));
    send(event, callback);
  };
  hooks.reset = (command) => {
    reset(command);
    // Pages may call `identify(null)` on every load for anonymous visitors.
    if (!command && !(linked || readIdentity())?.user) return;
    if (command === "consent") viewers = {};
    linked = undefined;
    deleteIdentity();
  };
  if (settings.consent === "false") hooks.reset("consent");

  api.link = (url) => {
    const isAllowed = settings.consent == null || settings.consent === "true";
    const identity = isAllowed && isLinked(url) && readIdentity();
    return identity ? addIdentity(url, identity) : url;
  };
  if (settings.cookie) decorateNavigation(api.link);
}

/** Returns the known identity, or a new one if there is none or it belongs to another user. */
function identityOf(userId: Beacon["user_id"], known?: Identity): Identity {
  const visitor = known?.visitor || uuid();
  if (!userId || placeholderUser.test(String(userId))) return known || { visitor, user: "" };
  const user = checksum(visitor + userId);
  return known?.user && known.user !== user ? identityOf(userId) : { visitor, user };
}

/** Returns a function that tests whether a URL is on one of the domains or their subdomains. */
function matchDomains(domains: string[]): (url: string) => boolean {
  const hosts = domains.map((domain) => parseUrl("https://" + domain.replace(/^(https?:\/\/)?(www\.|\*?\.)?/i, ""))?.hostname);
  return (address) => {
    const url = parseUrl(address);
    return !!url && /^https?:$/.test(url.protocol) && hosts.some((host) => host && `.${url.hostname}`.endsWith(`.${host}`));
  };
}
