// The navigation between the analysis pages, and their comparison period.

import { For } from "solid-js";
import { writeAddress } from "../model/address";
import { showsPage } from "../model/guest_scope";
import { comparisons } from "../model/period";
import { analysisPages } from "../model/routes";
import { text } from "../text";
import type { DashboardProps } from "../view/dashboard_state";
import { useClient } from "../view/session";
import { Choice } from "./controls";
import "./analyses.css";

export default function AnalysisTabs(props: DashboardProps) {
  const { guestScope } = useClient();
  return (
    <div class="analysis-bar">
      <nav aria-label={text.app.nav.explore}>
        <For each={analysisPages.filter((page) => showsPage(guestScope, page))}>
          {(page) => (
            <a href={writeAddress(props.view, page)} aria-current={page === props.page ? "page" : undefined}>
              {text.app.nav[page]}
            </a>
          )}
        </For>
      </nav>
      <Choice
        label={text.period.comparison}
        isLabelHidden
        value={props.view.comparison}
        values={comparisons}
        name={(name) => text.period.comparisons[name]}
        onChange={(comparison) => props.onView({ comparison })}
      />
    </div>
  );
}
