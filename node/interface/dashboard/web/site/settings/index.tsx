// The settings of a site, grouped into sections. A section appears only if the caller may use it.

import { type Component, createEffect, createMemo, on, onCleanup } from "solid-js";
import { sitePath } from "../../api/client";
import type { Site } from "../../api/types";
import { lazyPage } from "../../app/lazy";
import { NoAccess, NotFound } from "../../app/messages";
import { SettingsLayout } from "../../kit/layout";
import { paths } from "../../model/routes";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { Alerts } from "./alerts";
import { Exclusions } from "./exclusions";
import { General } from "./general";
import { Goals } from "./goals";
import { Keys } from "./keys";
import { SiteMembers } from "./members";
import { Ownership } from "./ownership";
import { Privacy } from "./privacy";
import { Reprocessing } from "./reprocessing";
import type { SectionProps } from "./section";
import { Sharing } from "./sharing";
import { sectionsText as text } from "./text/sections";
import { Tracking } from "./tracking";
import { Usage } from "./usage";
import "../../style/figures.css";
import "./settings.css";

/** The importer is the largest part of the settings. */
const Data = lazyPage(() => import("./data"));
const Sources = lazyPage(() => import("./sources"));

export default function Settings(props: { site: Site; section: string; onSite: (site: Site) => void }) {
  const client = useClient();
  const all = (): [id: keyof typeof text.names, content: Component<SectionProps>, isAllowed?: boolean][] => [
    ["general", General],
    ["tracking", Tracking],
    ["sources", Sources, client.rights.canControl],
    ["exclusions", Exclusions],
    ["goals", Goals],
    ["alerts", Alerts, client.has("forecast")],
    ["members", SiteMembers, client.rights.isOwner || client.account.user !== undefined],
    ["sharing", Sharing],
    ["keys", Keys, client.rights.canControl],
    ["privacy", Privacy],
    ["data", Data],
    ["reprocessing", Reprocessing],
    ["usage", Usage],
    ["ownership", Ownership, client.rights.isOwner],
  ];
  const current = (): string => props.section || "general";
  const allowed = createMemo(() => all().filter(([, , isAllowed = true]) => isAllowed));
  const content = createMemo(() => allowed().find(([id]) => id === current())?.[1]);
  // A list is saved as a whole, so each section starts from the stored site. If that request fails, the known site remains.
  let refresh = new AbortController();
  createEffect(
    on(createMemo(current), () => {
      refresh = new AbortController();
      onCleanup(() => refresh.abort());
      client.request<Site>("GET", sitePath(props.site.domain), { signal: refresh.signal }).then(props.onSite, () => undefined);
    }),
  );
  const save: SectionProps["save"] = async (body) => {
    refresh.abort();
    const site = await client.request<Site>("PATCH", sitePath(props.site.domain), { body }).catch((error: unknown) => {
      // The message appears below its field, so it does not need the field's name in the API.
      if (error instanceof Error) error.message = error.message.replace(/^\w+ is not valid: /, "");
      throw error;
    });
    props.onSite(site);
    return site;
  };
  return (
    <Show when={content()} fallback={all().some(([id]) => id === current()) ? <NoAccess title={text.unavailable} /> : <NotFound />}>
      <SettingsLayout
        title={text.title}
        current={current()}
        sections={allowed().map(([id]) => ({ id, label: text.names[id], href: paths.settings(props.site.domain, id) }))}
      >
        <Show when={content()} keyed>
          {(Content) => <Content site={props.site} save={save} onSite={props.onSite} />}
        </Show>
      </SettingsLayout>
    </Show>
  );
}
