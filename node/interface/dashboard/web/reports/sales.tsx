// The sales page: the totals of orders and refunds, the products, and where the buyers come from.

import { createMemo, For, Switch } from "solid-js";
import { CopyField } from "../kit/copy";
import { Card, Notice } from "../kit/layout";
import { Failure } from "../kit/load";
import { shows } from "../model/guest_scope";
import { metricsInScope, salesMetric } from "../model/metrics";
import { type Column, columns, ordersColumn, salesColumn, type Tab } from "../model/panels";
import { browserSale } from "../model/snippets";
import { text as common } from "../text";
import { Match, Show } from "../view/conditional";
import type { ReportProps } from "../view/dashboard_state";
import { Overview } from "../view/overview";
import { Panel } from "../view/panel";
import { Prose } from "../view/prose";
import { purchaseFilter, totalQuery } from "../view/query_context";
import { createReport } from "../view/report";
import { useClient } from "../view/session";
import { SetupLink, UnlessExpired } from "./parts";
import SalesNotices from "./sales_notices";
import { reportsText } from "./text";

const text = reportsText.sales;

const productColumns = [
  columns.viewed,
  columns.carted,
  ordersColumn,
  columns.units,
  salesColumn({ hasSales: true, hasGoal: false, basis: "items" }),
];
const productTabs: Tab[] = [
  { dimension: "item:name", columns: productColumns },
  { dimension: "item:category", columns: productColumns },
  { dimension: "item:variant", columns: productColumns, isInMenu: true },
  { dimension: "item:id", columns: productColumns, isInMenu: true },
];

/** Views and carts are selected by the name of their event, which a guest may be unable to filter by. */
const orderedProductTabs = productTabs.map((tab) => ({ ...tab, columns: productColumns.filter(({ scope }) => scope === "all") }));

const breakdowns = [
  { name: "sources", dimensions: ["visit:source", "visit:channel", "visit:utm_campaign"] },
  { name: "places", dimensions: ["visit:country"] },
  { name: "devices", dimensions: ["visit:device", "visit:browser", "visit:os"] },
];

export default function Sales(props: ReportProps) {
  const { orders, refresh, features, totals } = props.state;
  return (
    <>
      <UnlessExpired {...props} error={orders.error()}>
        <Switch fallback={<NoOrders {...props} />}>
          <Match when={orders.exist()}>
            <OrderReports {...props} />
          </Match>
          <Match when={orders.error()}>{(message) => <Failure message={message()} onRetry={refresh.now} />}</Match>
          <Match when={orders.isLoading()}>
            <div class="card overview is-loading is-placeholder" />
          </Match>
          <Match when={props.state.currencies().length > 0 || (features().isLimited && features().hasSales)}>
            <Show when={features().isLimited} fallback={<PurchaseReports {...props} />}>
              <RevenueReports {...props} />
            </Show>
          </Match>
        </Switch>
      </UnlessExpired>
      <Show when={orders.hasOnlyTotals() && features().basis === "orders"}>
        <Overview {...props} metrics={metricsInScope("orders")} totals={totals()} />
      </Show>
    </>
  );
}

function OrderReports(props: ReportProps) {
  const { guestScope } = useClient();
  const { features, totals, panelProps } = props.state;
  const shown = createMemo(() => [ordersColumn, features().basis === "items" ? columns.units : columns.average, salesColumn(features())]);
  const tabs = (dimensions: string[]): Tab[] => dimensions.map((dimension) => ({ dimension, columns: shown() }));
  return (
    <>
      <Overview {...props} metrics={metricsInScope(salesMetric(features()).scope)} totals={totals()} />
      <div class="report-notices">
        <SalesNotices {...props} />
      </div>
      <div class="panels is-sales">
        <Panel
          {...panelProps}
          name="products"
          tabs={shows(guestScope, "goals") ? productTabs : orderedProductTabs}
          menu={common.panels.moreSources}
          sorted="sales"
          isWide
          hint={text.productsHint}
          whenEmpty={() => (
            <p class="note muted">
              <Prose text={text.noProducts} />
            </p>
          )}
        />
        <For each={breakdowns}>
          {({ name, dimensions }) => <Panel {...panelProps} name={name} tabs={tabs(dimensions)} sorted="sales" showsFlags />}
        </For>
        <Panel
          {...panelProps}
          name="buyers"
          label={text.buyers}
          tabs={tabs(["visit:visitor_type", "visit:first_source"])}
          sorted="sales"
          hint={text.buyersHint}
        />
      </div>
    </>
  );
}

const purchaseColumns: Column[] = [
  { ...columns.orders, label: common.metrics.purchases },
  { ...columns.average, apiName: "average_revenue" },
  { ...columns.sales, label: common.metrics.purchase_revenue },
];

/** The reports of a shop that sends revenue without order numbers. */
function PurchaseReports(props: ReportProps) {
  const { context, refresh, panelProps } = props.state;
  const total = createReport(() => totalQuery(context(), "purchases"), refresh.refreshTick);
  const tabs = (dimensions: string[]): Tab[] =>
    dimensions.map((dimension) => ({ dimension, columns: purchaseColumns, filters: [purchaseFilter] }));
  return (
    <>
      <Overview {...props} metrics={metricsInScope("purchases")} totals={{ purchases: total.response() }} />
      <div class="report-notices">
        <Notice action={<SetupLink domain={props.site.domain} />}>
          <Prose text={text.onlyEvents} />
        </Notice>
      </div>
      <div class="panels is-sales">
        <For each={breakdowns}>
          {({ name, dimensions }, at) => (
            <Panel {...panelProps} name={name} tabs={tabs(dimensions)} sorted="sales" isWide={at() === 0} showsFlags />
          )}
        </For>
      </div>
    </>
  );
}

/** Replaces `PurchaseReports` for a guest, who cannot filter by amount. */
function RevenueReports(props: ReportProps) {
  const { totals, panelProps } = props.state;
  const tabs = (dimensions: string[]): Tab[] => dimensions.map((dimension) => ({ dimension, columns: [columns.visitors, columns.sales] }));
  return (
    <>
      <Overview {...props} metrics={[...metricsInScope("sales"), metricsInScope("all")[0]!]} totals={totals()} />
      <div class="panels is-sales">
        <For each={breakdowns}>
          {({ name, dimensions }) => <Panel {...panelProps} name={name} tabs={tabs(dimensions)} sorted="sales" showsFlags />}
        </For>
      </div>
    </>
  );
}

function NoOrders(props: ReportProps) {
  const client = useClient();
  return (
    <Card title={text.empty} hint={<Prose text={text.emptyHint} />} actions={<SetupLink domain={props.site.domain} />}>
      <Show when={client.rights.canRead}>
        <CopyField label={text.code} value={browserSale} />
      </Show>
    </Card>
  );
}
