// Arranges the panels below the chart. A shop's products and goals come first.

import { createMemo } from "solid-js";
import { propertyDimension } from "../model/dimensions";
import { panels, productKey, type Tab } from "../model/panels";
import { text } from "../text";
import { Show } from "./conditional";
import { CountriesPanel } from "./countries";
import { Goals, type GoalsProps } from "./goals";
import { Panel } from "./panel";

export function Panels(props: GoalsProps) {
  const products = createMemo((): Tab[] | null => {
    const key = productKey(props.site.propertyKeys);
    if (key === undefined || !props.features.hasSales) return null;
    // Other events, such as additions to the cart, can have the same property.
    const { goals, hasRevenue } = props.context;
    return [
      {
        dimension: propertyDimension(key),
        sales: hasRevenue && goals.length > 0 ? ["is", "event:goal", goals] : ["is", "event:name", props.site.sales],
      },
    ];
  });
  return (
    <div class="panels">
      <Show when={products()}>{(tabs) => <Panel {...props} name="products" tabs={tabs()} sorted="sales" />}</Show>
      <Show when={props.features.hasSales}>
        <Goals {...props} isWide={!products()} />
      </Show>
      <Panel {...props} name="sources" tabs={panels.sources} menu={text.panels.moreSources} />
      <Panel {...props} name="devices" tabs={panels.devices} />
      <Panel {...props} name="pages" tabs={panels.pages} isWide />
      <Show when={!props.features.hasSales}>
        <Goals {...props} isWide />
      </Show>
      <CountriesPanel {...props} />
    </div>
  );
}
