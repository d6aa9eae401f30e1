// The texts of the setup page. Text between backticks is displayed as code.

import { localized, plural } from "../../text/language";

const en = {
  title: (domain: string) => `Set up ${domain}`,
  loopback: (host: string) =>
    `The snippet points to ${host}, which only this computer can reach. For a public site, open Ringtail at its public address and copy the snippet there.`,
  install: {
    title: "1. Add the snippet",
    platform: "Platform",
    snippet: "Snippet",
    steps: {
      html: ["Add this snippet to the `<head>` of every page."],
      wordpress: [
        "Install a plugin that runs PHP snippets, such as Code Snippets, or open the `functions.php` of your child theme.",
        "Add this code and activate it.",
        "Clear the page cache if your site has one.",
      ],
      shopify: [
        "In the Shopify admin, open Online Store → Themes, and choose Edit code in the menu of your theme.",
        "Open `layout/theme.liquid`, paste this snippet before `</head>`, and save.",
      ],
      nextjs: [
        "Add the `Script` component to `app/layout.js`, as shown here. With the Pages Router, add it to `pages/_app.js`.",
        "Deploy the site. Navigation between routes is counted automatically.",
      ],
      gtm: [
        "Create a tag of the type Custom HTML, and paste this code. Tag Manager would remove the site's name from the plain snippet.",
        "Choose the trigger All Pages.",
        "Save the tag and publish the container.",
      ],
    },
    consent: "Consent",
    consentHint: "This site requires consent. Run this code on every page once the visitor has agreed.",
  },
  options: {
    title: "Options: returning visitors, search, speed and more",
    hint: "Each option changes the snippet above. Copy it into your site again afterwards.",
    forEditors: "An editor must first allow visitor IDs from browsers in the settings.",
    cookie: {
      label: "Cookie mode",
      hint: "Recognizes returning visitors by a first-party cookie, which may require their consent. This also makes the site accept visitor IDs from browsers.",
    },
    ecommerce: {
      label: "Shop events from Google Analytics",
      hint: "Reads product views, carts and orders from your shop's `dataLayer`, so you can skip step 3.",
    },
    titles: { label: "Page titles", hint: "Records the title of each page." },
    search: { label: "Search terms", hint: "Reads the parameters `q`, `s`, `search`, `query` and `keyword`." },
    404: { label: "Pages not found", hint: "Reports pages that respond with the status 404." },
    vitals: { label: "Core Web Vitals", hint: "Measures loading, responsiveness and layout shifts." },
  },
  check: {
    title: "2. Visit your site",
    hint: "Open any page in your browser. The result appears here within seconds.",
    openSite: "Open my site",
    waiting: "Waiting for the first visit…",
    works: "Tracking works.",
    sharedId: "Very many devices send the same visitor or user ID:",
    sharedIdRemedy: "They count as one person. If this ID is a placeholder, send no ID for visitors who are not signed in.",
    counted: (count: number, formatted: string) => `${formatted} ${plural(count, "event was", "events were")} counted since yesterday.`,
    openDashboard: "Open the dashboard",
    ignored: "These events arrived in the last hour but were ignored",
    events: (count: number, formatted: string) => `${formatted} ${plural(count, "event", "events")}`,
    usedName: "The page sent",
    insteadOf: (domain: string) => ` instead of ${domain}.`,
    usedHost: "Host:",
    last: (age: string) => `The last one arrived ${age}.`,
    openSettings: "Open settings",
    nothingArrives: "No visits yet?",
    tips: [
      "Pages on `localhost` and local files send nothing. To count them, add `data-local` to the snippet.",
      "An ad blocker can block the script. Try a private window without extensions.",
      "Clear your site's cache, and look for `ringtail.js` in the page source.",
      "If your site has a content security policy, allow the snippet's host in `script-src` and `connect-src`.",
    ],
  },
  sale: {
    title: "3. Track sales (optional)",
    hint: "Send an event with an amount for each order. The dashboard then shows sales for every source, country and device.",
    code: "Code for a sale",
    browser: ["Run this code on the order confirmation page, with the number, amount and products of the order."],
    once: "Each order number counts once, even if the page is reloaded. The items are optional.",
    products: "Track product views and carts",
    productsCode: "Code for products",
    productsHint: "Send the first event on a product's page, and the second when it is added to the cart.",
    wooCommerce: ["For WooCommerce, add this code next to the snippet. It sends each order once, from the order confirmation page."],
    shopify: [
      "The checkout does not use your theme. Open Settings → Customer events, and choose Add custom pixel.",
      "Paste this code, save it, and choose Connect. Under Customer privacy, require the permission for analytics.",
    ],
    shopifyHint: "Shopify runs this code in a sandbox, so the setting “Accept events only from my hosts” must stay off.",
    server: "Send orders and refunds from your server",
    serverHint:
      "An order counts once, even if the browser also sends it. To refund it, send the name `refund` with the same `order_id`, the refunded amount and a unique `id`. The request needs an access key that can send events.",
    createKey: "Create an access key",
    askForKey: "Ask an owner of the site for one.",
    request: "Request",
  },
  sources: {
    hint: "Already use Google Analytics, Segment, PostHog, Matomo or a similar product? You can keep its code instead.",
    open: "Add a source",
  },
  history: {
    title: "Have older data?",
    hint: "Import orders, events, access logs, or your history from Plausible or Google Analytics.",
    open: "Import data",
  },
};

export const setupText = localized(en, {
  title: (domain) => `${domain} einrichten`,
  loopback: (host) =>
    `Der Code verweist auf ${host}, was nur dieser Computer erreicht. Öffnen Sie Ringtail für eine öffentliche Website unter seiner öffentlichen Adresse, und kopieren Sie den Code dort.`,
  install: {
    title: "1. Code einfügen",
    platform: "Plattform",
    snippet: "Code",
    steps: {
      html: ["Fügen Sie diesen Code in den `<head>` jeder Seite ein."],
      wordpress: [
        "Installieren Sie ein Plugin für PHP-Code, etwa Code Snippets, oder öffnen Sie die `functions.php` Ihres Child-Themes.",
        "Fügen Sie diesen Code ein, und aktivieren Sie ihn.",
        "Leeren Sie den Seiten-Cache, falls Ihre Website einen hat.",
      ],
      shopify: [
        "Öffnen Sie im Shopify-Adminbereich Onlineshop → Themes, und wählen Sie im Menü Ihres Themes „Code bearbeiten“.",
        "Öffnen Sie `layout/theme.liquid`, fügen Sie diesen Code vor `</head>` ein, und speichern Sie.",
      ],
      nextjs: [
        "Fügen Sie die Komponente `Script` wie gezeigt in `app/layout.js` ein, beim Pages Router in `pages/_app.js`.",
        "Veröffentlichen Sie die Website. Wechsel zwischen Routen werden automatisch gezählt.",
      ],
      gtm: [
        "Erstellen Sie ein Tag vom Typ „Benutzerdefiniertes HTML“ mit diesem Code. Aus dem einfachen Code würde der Tag Manager den Namen der Website entfernen.",
        "Wählen Sie den Trigger „All Pages“.",
        "Speichern Sie das Tag, und veröffentlichen Sie den Container.",
      ],
    },
    consent: "Einwilligung",
    consentHint:
      "Diese Website erfordert eine Einwilligung. Führen Sie diesen Code auf jeder Seite aus, sobald der Besucher zugestimmt hat.",
  },
  options: {
    title: "Optionen: wiederkehrende Besucher, Suche, Ladezeit und mehr",
    hint: "Jede Option ändert den Code oben. Fügen Sie ihn danach erneut in Ihre Website ein.",
    forEditors: "Ein Bearbeiter muss zuerst in den Einstellungen Besucher-IDs von Browsern erlauben.",
    cookie: {
      label: "Cookie-Modus",
      hint: "Erkennt wiederkehrende Besucher an einem eigenen Cookie, das ihre Einwilligung erfordern kann. Die Website nimmt dann auch Besucher-IDs von Browsern an.",
    },
    ecommerce: {
      label: "Shop-Ereignisse von Google Analytics",
      hint: "Liest Produktaufrufe, Warenkörbe und Bestellungen aus dem `dataLayer` Ihres Shops. Schritt 3 entfällt dann.",
    },
    titles: { label: "Seitentitel", hint: "Erfasst den Titel jeder Seite." },
    search: { label: "Suchbegriffe", hint: "Liest die Parameter `q`, `s`, `search`, `query` und `keyword`." },
    404: { label: "Nicht gefundene Seiten", hint: "Meldet Seiten, die mit dem Status 404 antworten." },
    vitals: { label: "Core Web Vitals", hint: "Misst Ladezeit, Reaktionszeit und Layoutverschiebungen." },
  },
  check: {
    title: "2. Website besuchen",
    hint: "Öffnen Sie eine beliebige Seite in Ihrem Browser. Das Ergebnis erscheint hier nach wenigen Sekunden.",
    openSite: "Meine Website öffnen",
    waiting: "Warten auf den ersten Besuch …",
    works: "Die Erfassung funktioniert.",
    sharedId: "Sehr viele Geräte senden dieselbe Besucher- oder Nutzer-ID:",
    sharedIdRemedy: "Sie zählen als eine Person. Falls die ID ein Platzhalter ist, senden Sie für nicht angemeldete Besucher keine ID.",
    counted: (count, formatted) =>
      `Seit gestern ${plural(count, "wurde", "wurden")} ${formatted} ${plural(count, "Ereignis", "Ereignisse")} gezählt.`,
    openDashboard: "Dashboard öffnen",
    ignored: "Diese Ereignisse kamen in der letzten Stunde an, wurden aber ignoriert",
    events: (count, formatted) => `${formatted} ${plural(count, "Ereignis", "Ereignisse")}`,
    usedName: "Die Seite sendete",
    insteadOf: (domain) => ` statt ${domain}.`,
    usedHost: "Host:",
    last: (age) => `Das letzte kam ${age} an.`,
    openSettings: "Einstellungen öffnen",
    nothingArrives: "Es kommt nichts an?",
    tips: [
      "Seiten auf `localhost` und lokale Dateien senden nichts. Ergänzen Sie `data-local` im Code, um sie zu zählen.",
      "Ein Werbeblocker kann das Skript blockieren. Versuchen Sie es in einem privaten Fenster ohne Erweiterungen.",
      "Leeren Sie den Cache Ihrer Website, und suchen Sie im Quelltext der Seite nach `ringtail.js`.",
      "Wenn Ihre Website eine Content Security Policy hat, erlauben Sie den Host des Codes in `script-src` und `connect-src`.",
    ],
  },
  sale: {
    title: "3. Umsatz erfassen (optional)",
    hint: "Senden Sie für jede Bestellung ein Ereignis mit Betrag. Das Dashboard zeigt dann den Umsatz je Quelle, Land und Gerät.",
    code: "Code für einen Verkauf",
    browser: ["Führen Sie diesen Code auf der Bestellbestätigung aus, mit Nummer, Betrag und Produkten der Bestellung."],
    once: "Jede Bestellnummer zählt einmal, auch wenn die Seite neu geladen wird. Die Artikel sind optional.",
    products: "Produktaufrufe und Warenkörbe erfassen",
    productsCode: "Code für Produkte",
    productsHint: "Senden Sie das erste Ereignis auf der Produktseite und das zweite, wenn das Produkt in den Warenkorb gelegt wird.",
    wooCommerce: ["Fügen Sie für WooCommerce zusätzlich diesen Code ein. Er sendet jede Bestellung einmal von der Bestellbestätigung."],
    shopify: [
      "Der Checkout verwendet Ihr Theme nicht. Öffnen Sie Einstellungen → Kundenereignisse, und fügen Sie ein benutzerdefiniertes Pixel hinzu.",
      "Fügen Sie diesen Code ein, speichern Sie, und wählen Sie „Verbinden“. Verlangen Sie unter Kundendatenschutz die Berechtigung für Analysen.",
    ],
    shopifyHint:
      "Shopify führt diesen Code in einer Sandbox aus. Die Einstellung „Ereignisse nur von meinen Hosts annehmen“ muss deshalb aus bleiben.",
    server: "Bestellungen und Erstattungen vom Server senden",
    serverHint:
      "Eine Bestellung zählt einmal, auch wenn der Browser sie ebenfalls sendet. Senden Sie für eine Erstattung den Namen `refund` mit derselben `order_id`, dem erstatteten Betrag und einer eindeutigen `id`. Die Anfrage braucht einen Zugangsschlüssel, der Ereignisse senden darf.",
    createKey: "Zugangsschlüssel erstellen",
    askForKey: "Bitten Sie einen Inhaber der Website darum.",
    request: "Anfrage",
  },
  sources: {
    hint: "Sie nutzen schon Google Analytics, Segment, PostHog, Matomo oder ein ähnliches Produkt? Sie können stattdessen dessen Code behalten.",
    open: "Datenquelle hinzufügen",
  },
  history: {
    title: "Haben Sie ältere Daten?",
    hint: "Importieren Sie Bestellungen, Ereignisse, Zugriffslogs oder Ihren Verlauf aus Plausible oder Google Analytics.",
    open: "Daten importieren",
  },
});
