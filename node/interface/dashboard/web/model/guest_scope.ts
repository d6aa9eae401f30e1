// The reports and pages of a shared link or public dashboard. The node enforces these rules; the page uses them to offer only what it
// will get. A caller without a scope has no limits.

import type { GuestReport, GuestScope } from "../api/generated";
import type { SitePage } from "./routes";

/** Returns whether the other options of a scope allow a report to be published. */
export function canPublish(scope: GuestScope, report: GuestReport): boolean {
  if (report === "products") return !scope.hide_sales;
  return scope.segment == null || (report !== "realtime" && report !== "forecast");
}

export const shows = (scope: GuestScope | undefined, report: GuestReport): boolean =>
  !scope || (!!scope.reports?.includes(report) && canPublish(scope, report));

export function showsPage(scope: GuestScope | undefined, page: SitePage): boolean {
  if (!scope || page === "dashboard") return true;
  if (page === "sales") return !scope.hide_sales;
  if (page === "content") return shows(scope, "pages") || shows(scope, "search_terms");
  return (page === "audience" || page === "funnels" || page === "retention") && shows(scope, page);
}
