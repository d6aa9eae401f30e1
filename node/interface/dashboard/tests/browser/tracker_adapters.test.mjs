// The Matomo and Umami scripts with their vendors' snippets, in a real browser and against a real node.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { node } from "./support/shared.mjs";
import { openTrackedSite } from "./support/tracked_site.mjs";

/** Opens a site that has one source and the default settings. Links on its pages do not navigate. */
async function openWithSource(context, vendor, id, html) {
  const domain = `${vendor}.test`;
  const stay = `<script>addEventListener("click", (event) => event.preventDefault())</script>`;
  const site = await openTrackedSite(
    context,
    domain,
    () => `<!doctype html><link rel="icon" href="data:,"><title>Shop</title>${stay}${html}`,
  );
  await node.api("PATCH", `/api/v1/sites/${domain}`, { client_ids: false, currency: "EUR" });
  await node.post(`/api/v1/sites/${domain}/sources`, { vendor, public_id: id });
  return site;
}

describe("the scripts for other products", () => {
  test("a page with Matomo's snippet is counted after only its host is changed", async (context) => {
    const html = `<script>
      var _paq = (window._paq = window._paq || []);
      _paq.push(["trackPageView"], ["enableLinkTracking"], ["setDomains", ["*.partner.test"]]);
      _paq.push(["setTrackerUrl", "${node.url}/matomo.php"], ["setSiteId", "7"]);
      </script><script async src="${node.url}/matomo.js"></script>
      <a href="https://www.partner.test/">Own</a> <a class="matomo_ignore" href="https://ignored.test/">Ignored</a>
      <a href="https://other.test/page?secret=1">Other</a> <a href="/list.pdf">File</a>`;
    const { url, page, eventAfter, expectReport } = await openWithSource(context, "matomo", "7", html);
    const view = await eventAfter("pageview", () => page.goto(url + "/"));
    for (const name of ["Own", "Ignored"]) await page.getByText(name).click();
    const link = await eventAfter("Outbound Link: Click", () => page.getByText("Other").click());
    assert.deepEqual(link.p, { url: "https://other.test/page" });
    await eventAfter("File Download", () => page.getByText("File").click());
    const next = await eventAfter("pageview", () => page.goto(url + "/thanks"));
    assert.match(view.visitor, /^[0-9a-f]{16}$/);
    assert.equal(next.visitor, view.visitor);
    const order = () => window._paq.push(["addEcommerceItem", "MUG", "Mug", "", 19.9, 2], ["trackEcommerceOrder", "order-1", 39.8]);
    await eventAfter("purchase", () => page.evaluate(order));

    await expectReport(["visitors", "pageviews"], [], [[1, 2]]);
    await expectReport(["total_revenue"], [], [[39.8]]);
    const events = [
      ["File Download", 1],
      ["Outbound Link: Click", 1],
      ["pageview", 2],
      ["purchase", 1],
    ];
    await expectReport(["events"], ["event:name"], events);
  });

  test("a page with Umami's snippet is counted after only its host is changed", async (context) => {
    const id = "94db1cb1-74f4-4a40-ad6c-962362670409";
    const html = `<script defer src="${node.url}/script.js" data-website-id="${id}"></script>
      <button id="umami" data-umami-event="Signup" data-umami-event-plan="pro" onclick="event.stopPropagation()"><b>Join</b></button>`;
    const { url, page, eventAfter, expectReport } = await openWithSource(context, "umami", id, html);
    await eventAfter("pageview", () => page.goto(url + "/"));
    assert.deepEqual((await eventAfter("Signup", () => page.getByText("Join").click())).p, { plan: "pro" });
    await eventAfter("pageview", () => page.evaluate(() => history.pushState(null, "", "/cart")));
    await eventAfter("identify", () => page.evaluate(() => window.umami.identify("user-42")));
    await eventAfter("Buy", () => page.evaluate(() => window.umami.track("Buy", { revenue: 19.9, currency: "EUR", order_id: "order-1" })));

    await expectReport(
      ["visitors", "pageviews"],
      ["event:page"],
      [
        ["/", 1, 1],
        ["/cart", 1, 1],
      ],
    );
    await expectReport(["total_revenue"], [], [[19.9]]);
  });
});
