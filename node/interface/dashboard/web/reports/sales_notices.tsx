// Names the amounts that the sales figures leave out.

import { Switch } from "solid-js";
import { Notice } from "../kit/layout";
import { noProperty } from "../model/dimensions";
import { formatValue, locale } from "../model/format";
import { otherAmounts } from "../model/money";
import { paths } from "../model/routes";
import { numberOf } from "../model/values";
import { Match, Show } from "../view/conditional";
import type { ReportProps } from "../view/dashboard_state";
import { createReport } from "../view/report";
import { useClient } from "../view/session";
import { UnlessExpired } from "./parts";
import { reportsText } from "./text";

const text = reportsText.sales;

export default function SalesNotices(props: ReportProps) {
  return (
    <UnlessExpired {...props} error={props.state.orders.error()} consequence={text.eventRevenue}>
      <Show when={props.state.orders.exist()}>
        <OrderNotices {...props} />
      </Show>
    </UnlessExpired>
  );
}

function OrderNotices(props: ReportProps) {
  const { state } = props;
  const withRevenue = createReport(() => {
    if (state.features().isLimited) return null;
    const { site_id, date_range } = state.context();
    return {
      site_id,
      date_range,
      metrics: ["events", "orders"],
      filters: [["is_not", "event:currency", [noProperty]]],
      include: { imports: false },
    };
  }, state.refresh.refreshTick);
  const hasUnnumbered = (): boolean => {
    const [events, orders] = (withRevenue.response()?.results[0]?.metrics ?? []).map((value) => numberOf(value) ?? 0);
    return (events ?? 0) > (orders ?? 0);
  };
  const basisButton = (label: string, showsEventRevenue: boolean) => (
    <button type="button" onClick={() => props.onView({ showsEventRevenue })}>
      {label}
    </button>
  );
  return (
    <Show
      when={state.features().basis !== "events"}
      fallback={<Notice action={basisButton(text.showOrders, false)}>{text.eventRevenue}</Notice>}
    >
      <OtherCurrencies {...props} />
      <Show when={hasUnnumbered()}>
        <Notice action={props.page === "dashboard" && basisButton(text.showEvents, true)}>{text.unnumbered}</Notice>
      </Show>
    </Show>
  );
}

function OtherCurrencies(props: ReportProps) {
  const client = useClient();
  const others = (): string[] =>
    otherAmounts(props.state.sales()?.results[0]?.metrics[0], props.state.currency()).map((amount) => formatValue(amount));
  const remedy = (
    <Switch>
      <Match when={!props.site.currency && client.canEdit}>
        <a class="button" href={paths.settings(props.site.domain)}>
          {text.setCurrency}
        </a>
      </Match>
      <Match when={client.isOperator}>
        <a class="button" href={paths.admin("rates")}>
          {text.loadRates}
        </a>
      </Match>
    </Switch>
  );
  // If no order could be converted, the figures are in a foreign currency although nothing is left out.
  const isForeign = (): boolean => !!props.site.currency && props.state.currency() !== props.site.currency;
  return (
    <Show when={others().length > 0 || isForeign()}>
      <Notice action={remedy}>
        <Show when={others().length > 0}>
          <strong data-testid="unconverted">{text.notIncluded(new Intl.ListFormat(locale).format(others()))}</strong>{" "}
        </Show>
        {props.site.currency ? text.noRate(props.site.currency) : text.noCurrency}
      </Notice>
    </Show>
  );
}
