// The site's events, goals and properties, which the forms of the settings offer as choices.

import { type Accessor, createMemo } from "solid-js";
import type { ApiFilter } from "../../model/filters";
import type { SiteFeatures } from "../../model/metrics";
import { createOrders } from "../../view/orders";
import type { QueryContext } from "../../view/query_context";
import { createRecords } from "../../view/records";
import { createSiteProfile, featuresOf, selectGoals } from "../../view/site_profile";

const range = "all";

export function createSettingsProfile(domain: Accessor<string>) {
  const never = (): number => 0;
  const goals = createRecords(domain, "goals");
  const profile = createSiteProfile(domain, goals.list, never, () => range, never);
  const orders = createOrders(profile, () => ({ site_id: domain(), date_range: "28d", compare: undefined }), never);
  const selection = createMemo(() => selectGoals(profile(), null, orders.exist()));
  const context = (filters: ApiFilter[] = [], visitFilters = filters): QueryContext => ({
    site_id: domain(),
    date_range: range,
    filters,
    visitFilters,
    compare: undefined,
    ...selection(),
  });
  const features = (): SiteFeatures => ({ ...featuresOf(profile(), selection()), basis: orders.exist() ? "orders" : undefined });
  return { goals, profile, features, context };
}
