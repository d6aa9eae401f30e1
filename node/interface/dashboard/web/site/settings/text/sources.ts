// The texts of the settings for sources. Text between backticks is displayed as code.

import type { SourceVendor } from "../../../api/generated";
import { localized } from "../../../text/language";

export interface VendorText {
  /** The vendor's name for the id. */
  id: string;
  /** Where to find the id. */
  idHint: string;
  /** A description of the secret. A vendor without this text has no secret. */
  secretHint?: string;
  /** A remark on the instructions. */
  note?: string;
}

export const vendorNames: Record<SourceVendor, string> = {
  ga4: "Google Analytics 4",
  ga4_property: "Google Analytics Data API",
  segment: "Segment / RudderStack",
  posthog: "PostHog",
  amplitude: "Amplitude",
  mixpanel: "Mixpanel",
  snowplow: "Snowplow",
  matomo: "Matomo",
  umami: "Umami",
};

export const vendorsText = localized<Record<SourceVendor, VendorText>>(
  {
    ga4: {
      id: "Measurement ID",
      idHint: "It starts with `G-`.",
      secretHint: "The API secret of the Measurement Protocol.",
      note: "`gtag.js` itself still loads from Google.",
    },
    ga4_property: {
      id: "Property ID",
      idHint: "The number by which your reporting tools name the property.",
      note: "Replace `READ_KEY` with an access key that can read. The gRPC port serves the same API.",
    },
    segment: {
      id: "Write key",
      idHint: "The write key in your pages or apps.",
      secretHint: "A write key that only your servers use.",
    },
    posthog: { id: "Project token", idHint: "It starts with `phc_`.", secretHint: "A project token that only your servers use." },
    amplitude: { id: "API key", idHint: "The API key in your pages or apps.", secretHint: "An API key that only your servers use." },
    mixpanel: { id: "Project token", idHint: "The token in `mixpanel.init`.", secretHint: "The project secret, which `/import` uses." },
    snowplow: { id: "App ID", idHint: "The `appId` of your trackers." },
    matomo: {
      id: "Site ID",
      idHint: "The value of `setSiteId` or `idsite`.",
      secretHint: "The `token_auth` of your servers.",
      note: "Change these lines in your Matomo snippet and keep the rest.",
    },
    umami: { id: "Website ID", idHint: "The value of `data-website-id`." },
  },
  {
    ga4: {
      id: "Mess-ID",
      idHint: "Sie beginnt mit `G-`.",
      secretHint: "Das API-Secret des Measurement Protocol.",
      note: "`gtag.js` selbst wird weiterhin von Google geladen.",
    },
    ga4_property: {
      id: "Property-ID",
      idHint: "Die Nummer, mit der Ihre Berichtswerkzeuge die Property angeben.",
      note: "Ersetzen Sie `READ_KEY` durch einen Zugangsschlüssel zum Lesen. Der gRPC-Port bietet dieselbe API.",
    },
    segment: {
      id: "Write Key",
      idHint: "Der Write Key in Ihren Seiten oder Apps.",
      secretHint: "Ein Write Key, den nur Ihre Server verwenden.",
    },
    posthog: { id: "Projekt-Token", idHint: "Es beginnt mit `phc_`.", secretHint: "Ein Projekt-Token, das nur Ihre Server verwenden." },
    amplitude: {
      id: "API-Schlüssel",
      idHint: "Der API-Schlüssel in Ihren Seiten oder Apps.",
      secretHint: "Ein API-Schlüssel, den nur Ihre Server verwenden.",
    },
    mixpanel: { id: "Projekt-Token", idHint: "Das Token in `mixpanel.init`.", secretHint: "Das Projekt-Secret, das `/import` verwendet." },
    snowplow: { id: "App-ID", idHint: "Die `appId` Ihrer Tracker." },
    matomo: {
      id: "Website-ID",
      idHint: "Der Wert von `setSiteId` oder `idsite`.",
      secretHint: "Das `token_auth` Ihrer Server.",
      note: "Ändern Sie diese Zeilen in Ihrem Matomo-Code, und behalten Sie den Rest.",
    },
    umami: { id: "Website-ID", idHint: "Der Wert von `data-website-id`." },
  },
);

export const sourcesText = localized(
  {
    title: "Sources",
    hint: "Keep the tracking code of another analytics product. Add its ID here, then point the code at Ringtail.",
    none: "This site has no sources yet.",
    new: "New source",
    add: "Add source",
    vendor: "Product",
    optionalSecret: "Secret (optional)",
    secretEffect: "Events with it skip the rate limit per address, and their orders take precedence over a browser's.",
    hasSecret: "Secret set",
    instructions: "Instructions",
    placeholder:
      "Replace `SECRET` with this source's secret or an access key that can send events. Use it only on servers. If the source has no secret, they can also keep their current value.",
    shared:
      "Another site on this server has or had the same ID. Your site receives only events that have an address on it, your secret or your access key. If you send other events, choose another ID.",
    noCurrency: "Matomo sends no currency. Choose a reporting currency so that its revenue is counted.",
    chooseCurrency: "Choose currency",
    secret: "Secret",
    secretOf: (name: string) => `Secret of ${name}`,
    newSecret: "New secret",
    replaces: "The current secret stops working at once.",
    removeSecret: "Remove the current secret",
    removeHint: "Ringtail will no longer accept requests with this ID or its secret. Past events are kept.",
  },
  {
    title: "Datenquellen",
    hint: "Behalten Sie den Code eines anderen Analyseprodukts. Tragen Sie hier seine ID ein, und richten Sie den Code dann auf Ringtail.",
    none: "Diese Website hat noch keine Datenquellen.",
    new: "Neue Datenquelle",
    add: "Datenquelle hinzufügen",
    vendor: "Produkt",
    optionalSecret: "Secret (optional)",
    secretEffect: "Für Ereignisse damit gilt kein Limit pro Adresse, und ihre Bestellungen haben Vorrang vor denen eines Browsers.",
    hasSecret: "Mit Secret",
    instructions: "Anleitung",
    placeholder:
      "Ersetzen Sie `SECRET` durch das Secret dieser Datenquelle oder einen Zugangsschlüssel zum Senden. Verwenden Sie es nur auf Servern. Hat die Datenquelle kein Secret, können diese auch ihren bisherigen Wert behalten.",
    shared:
      "Eine andere Website auf diesem Server hat oder hatte dieselbe ID. Ihre Website erhält nur Ereignisse, die eine ihrer Adressen, Ihr Secret oder Ihren Zugangsschlüssel enthalten. Wenn Sie andere Ereignisse senden, wählen Sie eine andere ID.",
    noCurrency: "Matomo sendet keine Währung. Wählen Sie eine Berichtswährung, damit sein Umsatz gezählt wird.",
    chooseCurrency: "Währung wählen",
    secret: "Secret",
    secretOf: (name) => `Secret von ${name}`,
    newSecret: "Neues Secret",
    replaces: "Das bisherige Secret wird sofort ungültig.",
    removeSecret: "Das bisherige Secret entfernen",
    removeHint: "Ringtail nimmt dann keine Anfragen mit dieser ID oder ihrem Secret mehr an. Bisherige Ereignisse bleiben erhalten.",
  },
);
