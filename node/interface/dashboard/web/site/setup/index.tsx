// The setup page of a site: the snippet and its guides, the live check, and how to send a sale.

import { createSignal } from "solid-js";
import type { Site } from "../../api/types";
import { Card, Notice, Page } from "../../kit/layout";
import { basePath } from "../../model/base_path";
import { paths } from "../../model/routes";
import { isLoopback, type Target, type TrackerOption, trackerOptions } from "../../model/snippets";
import { loadPreference, savePreference } from "../../storage";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { LiveCheck } from "./check";
import { InstallGuide, type Platform, SaleGuide } from "./guides";
import { TrackerOptions } from "./options";
import { setupText as text } from "./text";
import "./setup.css";

export default function Setup(props: { site: Site }) {
  const client = useClient();
  const [platform, setPlatform] = createSignal<Platform>("html");
  // The browser remembers the options, so that adding one later does not drop the others from the snippet.
  const preference = `options.${props.site.id}` as const;
  const [options, setOptions] = createSignal(trackerOptions.filter((name) => loadPreference(preference)?.split(",").includes(name)));
  const choose = (chosen: TrackerOption[]): void => {
    setOptions(chosen);
    savePreference(preference, chosen.join());
  };
  const target = (): Target => ({
    origin: location.origin + basePath,
    domain: props.site.domain,
    needsConsent: props.site.require_consent,
    options: options(),
  });
  return (
    <div class="setup" data-testid="setup">
      <Page title={text.title(props.site.domain)}>
        <Show when={isLoopback(location.hostname)}>
          <Notice tone="warning">{text.loopback(location.host)}</Notice>
        </Show>
        <InstallGuide target={target()} platform={platform()} onPlatform={setPlatform}>
          <TrackerOptions site={props.site} selected={options()} onChange={choose} />
          <Show when={client.rights.canControl}>
            <p class="muted">
              {text.sources.hint} <a href={paths.settings(props.site.domain, "sources")}>{text.sources.open}</a>
            </p>
          </Show>
        </InstallGuide>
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
