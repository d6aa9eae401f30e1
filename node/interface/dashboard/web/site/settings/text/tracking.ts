// The texts of the general settings, the tracking settings and the exclusions. Text between backticks is displayed as code.

import { localized } from "../../../text/language";

export const generalText = localized(
  {
    domain: {
      title: "Domain",
      change: "Change domain",
      label: "New domain",
      hint: "The history is kept. The old domain becomes an alias, so the installed snippet keeps working.",
    },
    aliases: { label: "Aliases", hint: "Events for these domains also count for this site. The prefix `www.` needs no alias." },
    proof: {
      title: "Proof of ownership",
      hint: "A verified domain and its subdomains are reserved for your team, so no other team can add them or receive their visits.",
      start: "Verify domain",
      instructions: "Publish the code in one of two ways. Other teams' sites on this domain then lose their names, but keep their data.",
      verify: "Verify",
      proved: (domain: string) => `${domain} and its subdomains are reserved for your team.`,
    },
    zone: {
      title: "Time zone",
      hint: "Days in reports begin and end in this time zone. After a change, past visits are counted again in the background.",
      label: "Time zone of the site",
      changing: (progress: string, zone: string) => `Past visits are being counted again (${progress}). Until then, reports use ${zone}.`,
    },
    currency: {
      title: "Currency",
      hint: "Orders are converted at the rate of their day, including past ones. Amounts without a rate or an order number are shown separately.",
      label: "Reporting currency",
      none: "None (do not convert)",
    },
    pause: {
      title: "Pause",
      label: "Pause tracking",
      hint: "New visits are not recorded and cannot be recovered later. Reports stay available.",
    },
  },
  {
    domain: {
      title: "Domain",
      change: "Domain ändern",
      label: "Neue Domain",
      hint: "Der Verlauf bleibt erhalten. Die alte Domain wird zum Alias, sodass der eingebaute Code weiter funktioniert.",
    },
    aliases: {
      label: "Aliasse",
      hint: "Ereignisse für diese Domains zählen auch für diese Website. Das Präfix `www.` braucht keinen Alias.",
    },
    proof: {
      title: "Nachweis der Inhaberschaft",
      hint: "Eine bestätigte Domain und ihre Subdomains sind für Ihr Team reserviert. Kein anderes Team kann sie hinzufügen oder ihre Besuche erhalten.",
      start: "Domain bestätigen",
      instructions:
        "Veröffentlichen Sie den Code auf eine von zwei Arten. Websites anderer Teams unter dieser Domain verlieren dann ihren Namen, behalten aber ihre Daten.",
      verify: "Prüfen",
      proved: (domain) => `${domain} und ihre Subdomains sind für Ihr Team reserviert.`,
    },
    zone: {
      title: "Zeitzone",
      hint: "Tage in Berichten beginnen und enden in dieser Zeitzone. Nach einer Änderung werden frühere Besuche im Hintergrund neu gezählt.",
      label: "Zeitzone der Website",
      changing: (progress, zone) => `Frühere Besuche werden neu gezählt (${progress}). Bis dahin verwenden die Berichte ${zone}.`,
    },
    currency: {
      title: "Währung",
      hint: "Bestellungen werden zum Kurs ihres Tages umgerechnet, auch frühere. Beträge ohne Kurs oder Bestellnummer erscheinen getrennt.",
      label: "Berichtswährung",
      none: "Keine (nicht umrechnen)",
    },
    pause: {
      title: "Pause",
      label: "Erfassung pausieren",
      hint: "Neue Besuche werden nicht erfasst und lassen sich später nicht nachholen. Die Berichte bleiben verfügbar.",
    },
  },
);

export const trackingText = localized(
  {
    visits: "Visits",
    sales: "Sales",
    salesNeedKey: {
      label: "Accept sales only with an access key",
      hint: "Revenue, orders and refunds then count only if your server sends them or you import them. An order from a browser only supplies its visit and source.",
    },
    clientIds: {
      label: "Accept visitor IDs from browsers and apps",
      hint: "Cookie mode needs this to recognize returning visitors. Otherwise, only requests with an access key can set a visitor ID.",
    },
    keepSource: {
      label: "Credit late sales to the previous visit",
      hint: "A sale or goal that starts a visit without a source keeps the source of the visitor's last visit, for up to 7 days.",
    },
    timeout: { label: "Visit timeout in minutes", hint: "A visit ends after this time without an event. The default is 30." },
    hosts: "Hosts",
    checkOrigin: {
      label: "Accept events only from my hosts",
      hint: "Events count only if their page is on the site's domain, an alias, an allowed host or a subdomain of these.",
    },
    allowedHosts: { label: "Allowed hosts", hint: "Pages on these hosts may also send events." },
    addresses: "Page addresses",
    parameters: {
      label: "Query parameters to keep",
      hint: "With `page` in this list, `/shop?page=2` is a page of its own. Most other parameters are removed, but campaign parameters are always read.",
    },
    properties: "Properties",
    propertyKeys: {
      label: "Properties with faster reports",
      hint: "Reports accept any property. Totals are prepared for the first 16 that your events use, and for up to 16 in this list.",
    },
  },
  {
    visits: "Besuche",
    sales: "Verkäufe",
    salesNeedKey: {
      label: "Verkäufe nur mit Zugangsschlüssel annehmen",
      hint: "Umsatz, Bestellungen und Erstattungen zählen dann nur, wenn Ihr Server sie sendet oder Sie sie importieren. Eine Bestellung aus dem Browser liefert nur ihren Besuch und ihre Quelle.",
    },
    clientIds: {
      label: "Besucher-IDs von Browsern und Apps annehmen",
      hint: "Der Cookie-Modus braucht dies, um wiederkehrende Besucher zu erkennen. Sonst können nur Anfragen mit Zugangsschlüssel eine Besucher-ID setzen.",
    },
    keepSource: {
      label: "Späte Verkäufe dem vorherigen Besuch zuordnen",
      hint: "Ein Verkauf oder Ziel, mit dem ein Besuch ohne Quelle beginnt, behält bis zu 7 Tage lang die Quelle des letzten Besuchs.",
    },
    timeout: { label: "Zeitlimit eines Besuchs in Minuten", hint: "Ein Besuch endet nach dieser Zeit ohne Ereignis. Der Standard ist 30." },
    hosts: "Hosts",
    checkOrigin: {
      label: "Ereignisse nur von meinen Hosts annehmen",
      hint: "Ereignisse zählen nur, wenn ihre Seite auf der Domain, einem Alias, einem erlaubten Host oder einer Subdomain davon liegt.",
    },
    allowedHosts: { label: "Erlaubte Hosts", hint: "Auch Seiten auf diesen Hosts dürfen Ereignisse senden." },
    addresses: "Seitenadressen",
    parameters: {
      label: "Beizubehaltende URL-Parameter",
      hint: "Mit `page` in dieser Liste ist `/shop?page=2` eine eigene Seite. Die meisten anderen Parameter werden entfernt, Kampagnenparameter aber immer gelesen.",
    },
    properties: "Eigenschaften",
    propertyKeys: {
      label: "Eigenschaften mit schnelleren Berichten",
      hint: "Berichte funktionieren mit jeder Eigenschaft. Summen werden für die ersten 16 Ihrer Ereignisse und für bis zu 16 in dieser Liste vorbereitet.",
    },
  },
);

export const exclusionsText = localized(
  {
    fromNow: "Exclusions apply to new events. Past reports do not change.",
    addresses: {
      title: "IP addresses",
      label: "Excluded addresses",
      hint: "Visits from these addresses or networks are not counted, for example those from your office.",
      addOwn: "Add my current address",
    },
    countries: {
      title: "Countries",
      hint: "Visits from these countries are not counted.",
      label: "Country",
      choose: "Choose a country",
      add: "Exclude",
    },
    pages: { title: "Pages", label: "Excluded pages", hint: "In a pattern, `*` matches any text without `/`, and `**` matches any text." },
    hosts: { title: "Hosts", label: "Excluded hosts", hint: "Pages on these hosts and their subdomains are not counted." },
    referrers: {
      title: "Referrers",
      hint: "Common payment and sign-in providers never count as a source, so a buyer who returns from them keeps the original source.",
    },
    ignored: { label: "Additional referrers to ignore", hint: "Their visits are counted, but not credited to them." },
    counted: { label: "Referrers to count anyway", hint: "These hosts count as a source although they are ignored by default." },
  },
  {
    fromNow: "Ausschlüsse gelten für neue Ereignisse. Bisherige Berichte ändern sich nicht.",
    addresses: {
      title: "IP-Adressen",
      label: "Ausgeschlossene Adressen",
      hint: "Besuche von diesen Adressen oder Netzen werden nicht gezählt, etwa die aus Ihrem Büro.",
      addOwn: "Meine aktuelle Adresse hinzufügen",
    },
    countries: {
      title: "Länder",
      hint: "Besuche aus diesen Ländern werden nicht gezählt.",
      label: "Land",
      choose: "Land wählen",
      add: "Ausschließen",
    },
    pages: {
      title: "Seiten",
      label: "Ausgeschlossene Seiten",
      hint: "In einem Muster steht `*` für beliebigen Text ohne `/` und `**` für beliebigen Text.",
    },
    hosts: { title: "Hosts", label: "Ausgeschlossene Hosts", hint: "Seiten auf diesen Hosts und ihren Subdomains werden nicht gezählt." },
    referrers: {
      title: "Verweise",
      hint: "Gängige Zahlungs- und Anmeldedienste zählen nie als Quelle. Ein Käufer, der von dort zurückkehrt, behält so seine ursprüngliche Quelle.",
    },
    ignored: { label: "Weitere zu ignorierende Verweise", hint: "Ihre Besuche werden gezählt, aber nicht ihnen zugeordnet." },
    counted: { label: "Trotzdem zu zählende Verweise", hint: "Diese Hosts zählen als Quelle, obwohl sie standardmäßig ignoriert werden." },
  },
);
