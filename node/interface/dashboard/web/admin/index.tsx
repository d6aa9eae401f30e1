// The operator's pages.

import type { Component } from "solid-js";
import { lazyPage } from "../app/lazy";
import { NotFound } from "../app/messages";
import { SettingsLayout } from "../kit/layout";
import { paths } from "../model/routes";
import { TeamList } from "../team/list";
import { appText } from "../text/app";
import { Show } from "../view/conditional";
import { AuditLog } from "./audit";
import { Quotas } from "./quotas";
import { Rates } from "./rates";
import { adminText as text } from "./text";
import { Usage } from "./usage";
import { Users } from "./users";
import "../style/admin.css";

type SectionId = keyof typeof text.sections;

const pages: Record<SectionId, Component> = {
  users: Users,
  teams: () => <TeamList scope="all" />,
  quotas: Quotas,
  usage: Usage,
  rates: Rates,
  audit: AuditLog,
  cluster: lazyPage(async () => ({ default: (await import("../view/ring")).RingPage })),
};

const sections = (Object.keys(pages) as SectionId[]).map((id) => ({ id, label: text.sections[id], href: paths.admin(id) }));

export default function Admin(props: { section: string }) {
  return (
    <Show when={sections.find(({ id }) => id === (props.section || "users"))} fallback={<NotFound />}>
      {(section) => (
        <SettingsLayout title={appText.nav.admin} sections={sections} current={section().id}>
          <Show when={pages[section().id]} keyed>
            {(Page) => <Page />}
          </Show>
        </SettingsLayout>
      )}
    </Show>
  );
}
