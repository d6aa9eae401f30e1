// The instructions for adding the snippet and for sending a sale, for each platform.

import { createUniqueId, For, type JSX, Switch } from "solid-js";
import { CopyField } from "../../kit/copy";
import { Card } from "../../kit/layout";
import { paths } from "../../model/routes";
import * as snippets from "../../model/snippets";
import { Match, Show } from "../../view/conditional";
import { Prose } from "../../view/prose";
import { useClient } from "../../view/session";
import { Tabs } from "../../view/tabs";
import { setupText as text } from "./text";

const platforms = {
  html: { name: "HTML", code: snippets.scriptTag },
  wordpress: { name: "WordPress", code: snippets.wordPress },
  shopify: { name: "Shopify", code: snippets.scriptTag },
  nextjs: { name: "Next.js", code: snippets.nextJs },
  gtm: { name: "Google Tag Manager", code: snippets.tagManager },
};

export type Platform = keyof typeof platforms;

const tabs = Object.entries(platforms).map(([id, { name }]) => ({ id, label: name }));

export function InstallGuide(props: {
  target: snippets.Target;
  platform: Platform;
  onPlatform: (platform: Platform) => void;
  children: JSX.Element;
}) {
  const id = createUniqueId();
  return (
    <Card title={text.install.title}>
      <Tabs
        class="platforms"
        label={text.install.platform}
        controls={id}
        items={tabs}
        selected={props.platform}
        onSelect={(platform) => props.onPlatform(platform as Platform)}
      />
      <div id={id} role="tabpanel" class="fields">
        <Steps steps={text.install.steps[props.platform]} />
        <CopyField label={text.install.snippet} value={platforms[props.platform].code(props.target)} />
        <Show when={props.target.needsConsent}>
          <CopyField label={text.install.consent} value={snippets.consentCall} hint={text.install.consentHint} />
        </Show>
      </div>
      {props.children}
    </Card>
  );
}

export function SaleGuide(props: { target: snippets.Target; platform: Platform }) {
  const client = useClient();
  return (
    <Card title={text.sale.title} hint={text.sale.hint}>
      <Switch
        fallback={
          <>
            <Steps steps={text.sale.browser} />
            <CopyField label={text.sale.code} value={snippets.browserSale} hint={text.sale.once} />
          </>
        }
      >
        <Match when={props.platform === "wordpress"}>
          <Steps steps={text.sale.wooCommerce} />
          <CopyField label={text.sale.code} value={snippets.wooCommerceSale} />
        </Match>
        <Match when={props.platform === "shopify"}>
          <Steps steps={text.sale.shopify} />
          <CopyField label={text.sale.code} value={snippets.shopifySale(props.target)} hint={text.sale.shopifyHint} />
        </Match>
      </Switch>
      <Show when={props.platform !== "shopify"}>
        <details>
          <summary>{text.sale.products}</summary>
          <div class="fields">
            <CopyField label={text.sale.productsCode} value={snippets.productEvents} hint={text.sale.productsHint} />
          </div>
        </details>
      </Show>
      <details>
        <summary>{text.sale.server}</summary>
        <div class="fields">
          <p>
            <Prose text={text.sale.serverHint} />{" "}
            <Show when={client.rights.canControl} fallback={text.sale.askForKey}>
              <a href={paths.settings(props.target.domain, "keys")}>{text.sale.createKey}</a>
            </Show>
          </p>
          <CopyField label={text.sale.request} value={snippets.serverSale(props.target)} />
        </div>
      </details>
    </Card>
  );
}

function Steps(props: { steps: string[] }) {
  return (
    <ol class="steps">
      <For each={props.steps}>
        {(step) => (
          <li>
            <Prose text={step} />
          </li>
        )}
      </For>
    </ol>
  );
}
