// The navigation between the analysis pages, and their comparison period.

import { For } from "solid-js";
import { writeAddress } from "../model/address";
import { comparisons } from "../model/period";
import { analysisPages } from "../model/routes";
import { text } from "../text";
import type { DashboardProps } from "../view/dashboard_state";
import { Choice } from "./controls";
import "./analyses.css";

export default function AnalysisTabs(props: DashboardProps) {
  return (
    <div class="analysis-bar">
      <nav aria-label={text.app.nav.explore}>
        <For each={analysisPages}>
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
