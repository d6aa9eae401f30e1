// Matomo's calls for consent, opt-out and cookies. They apply to all trackers of the page.
//
// Decisions are kept in Matomo's cookies, so those that visitors made before the site moved to Ringtail still hold.

import { asksNotToTrack } from "../adapter";
import { clearQueue, deliver, uuid } from "../delivery";
import { applyConsent, hooks } from "../gate";
import { cookieDomain, deleteCookies, deleteIdentity, readCookie, readIdentity, writeCookie, writeIdentity } from "../modules/cookie/store";
import { ignoreReason, settings } from "../settings";

const consentCookie = "mtm_consent";
const optOutCookie = "mtm_consent_removed";
const cookieConsentCookie = "mtm_cookie_consent";
/** Matomo remembers a decision for 30 years. Browsers shorten that. */
const defaultHours = 30 * 365 * 24;
/** Any value other than "true" and "false" makes the gate hold events. */
const pending = "";

let isConsentRequired = false;
let obeysDoNotTrack = false;
let usesCookies = true;
/** The ID that the cookie gets if there is none. */
let newVisitor: string | undefined;

export const isIgnored = (): boolean => !!ignoreReason() || (obeysDoNotTrack && asksNotToTrack());

/** Returns the visitor's ID without storing it. Matomo's own cookie provides it for a returning visitor. */
export function visitorId(): string {
  const known = usesCookies && (readIdentity()?.visitor || readCookie("_pk_id\\.[^=;]+", "([0-9a-f]{16})[^;]*"));
  // Matomo's server libraries accept only 16 hexadecimal digits.
  newVisitor ||= uuid().replace(/-.*-/, "").slice(0, 16);
  return known || newVisitor;
}

export function startPrivacy(): void {
  if (readCookie(optOutCookie)) settings.consent = pending;
  hooks.send = (event, callback) => {
    // A measurement writes no cookie, because consent may have been withdrawn in another tab.
    if (usesCookies && event.n !== "engagement") writeIdentity({ user: "", ...readIdentity(), visitor: visitorId() });
    // Without the cookie, the node uses its daily hash.
    const visitor = usesCookies ? readIdentity()?.visitor : undefined;
    deliver({ visitor, ...event, consent: settings.consent === "true" || undefined }, callback);
  };
}

function remember(name: string, hours?: unknown): void {
  writeCookie(name, String(Date.now()), cookieDomain(), Math.round((Number(hours) || defaultHours) * 3600));
}

function allow(consent?: "true"): void {
  deleteCookies(optOutCookie);
  settings.consent = consent;
  // The endpoint is unknown until the first event.
  if (settings.api) applyConsent();
}

function setConsentGiven(alsoForCookies?: unknown): void {
  if (alsoForCookies !== false) usesCookies = true;
  allow("true");
}

function forgetConsentGiven(hours?: unknown): void {
  settings.consent = pending;
  clearQueue();
  deleteCookies(consentCookie, cookieConsentCookie);
  deleteIdentity();
  remember(optOutCookie, hours);
}

function disableCookies(): void {
  usesCookies = false;
  deleteIdentity();
}

export const privacyMethods = {
  requireConsent(): void {
    isConsentRequired = true;
    settings.consent = readCookie(consentCookie) && !readCookie(optOutCookie) ? "true" : pending;
  },
  setConsentGiven,
  rememberConsentGiven(hours?: unknown): void {
    setConsentGiven();
    remember(consentCookie, hours);
  },
  forgetConsentGiven,
  optUserOut: forgetConsentGiven,
  forgetUserOptOut: () => allow(isConsentRequired ? "true" : undefined),
  isUserOptedOut: () => settings.consent === pending,
  hasConsent: () => settings.consent !== pending,
  isConsentRequired: () => isConsentRequired,
  hasRememberedConsent: () => !!readCookie(consentCookie),
  getRememberedConsent: () => readCookie(consentCookie) || null,
  setDoNotTrack(isObeyed: unknown): void {
    obeysDoNotTrack = !!isObeyed;
  },
  disableCookies,
  deleteCookies: deleteIdentity,
  areCookiesEnabled: () => usesCookies,
  requireCookieConsent(): void {
    if (!readCookie(cookieConsentCookie)) usesCookies = false;
  },
  setCookieConsentGiven(): void {
    usesCookies = true;
  },
  rememberCookieConsentGiven(hours?: unknown): void {
    usesCookies = true;
    remember(cookieConsentCookie, hours);
  },
  forgetCookieConsentGiven(): void {
    deleteCookies(cookieConsentCookie);
    disableCookies();
  },
  getRememberedCookieConsent: () => readCookie(cookieConsentCookie) || null,
};
