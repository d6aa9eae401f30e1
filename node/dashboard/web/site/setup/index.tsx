// The setup page of a site: the snippet and its guides, the live check, and how to send a sale.

import { createSignal } from "solid-js";
import type { Site } from "../../api/types";
import { Card, Notice, Page } from "../../kit/layout";
import { paths } from "../../model/routes";
import { isLoopback, type Target } from "../../model/snippets";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { LiveCheck } from "./check";
import { InstallGuide, type Platform, SaleGuide } from "./guides";
import { setupText as text } from "./text";
import "./setup.css";

export default function Setup(props: { site: Site }) {
  const client = useClient();
  const [platform, setPlatform] = createSignal<Platform>("html");
  const target = (): Target => ({ origin: location.origin, domain: props.site.domain, needsConsent: props.site.require_consent });
  return (
    <div class="setup" data-testid="setup">
      <Page title={text.title(props.site.domain)}>
        <Show when={isLoopback(location.hostname)}>
          <Notice tone="warning">{text.loopback(location.host)}</Notice>
        </Show>
        <InstallGuide target={target()} platform={platform()} onPlatform={setPlatform} />
        <LiveCheck site={props.site} />
        <SaleGuide target={target()} platform={platform()} />
        <Show when={client.canEdit}>
          <Card
            title={text.history.title}
            hint={text.history.hint}
            actions={
              <a class="button" href={paths.settings(props.site.domain, "data")}>
                {text.history.open}
              </a>
            }
          />
        </Show>
      </Page>
    </div>
  );
}
