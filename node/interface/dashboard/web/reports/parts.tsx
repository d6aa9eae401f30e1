// The parts that the report pages share.

import { createMemo, type JSX } from "solid-js";
import { Notice } from "../kit/layout";
import { days } from "../model/format";
import { paths } from "../model/routes";
import { Show } from "../view/conditional";
import type { ReportProps } from "../view/dashboard_state";
import { Prose } from "../view/prose";
import { useClient } from "../view/session";
import { reportsText as text } from "./text";
import "./reports.css";

/** Links to the setup page if the caller may open it. */
export function SetupLink(props: { domain: string }) {
  const client = useClient();
  return (
    <Show when={client.rights.canRead}>
      <a class="button" href={paths.setup(props.domain) + "#options"}>
        {text.openSetup}
      </a>
    </Show>
  );
}

/** Explains how to collect the data of an empty report. */
export function Missing(props: { domain: string; text: string }) {
  return (
    <div class="note missing">
      <p class="muted">
        <Prose text={props.text} />
      </p>
      <SetupLink domain={props.domain} />
    </div>
  );
}

/** Replaces its children with an explanation if they failed because the period or its comparison includes expired days. */
export function UnlessExpired(props: ReportProps & { error: string | null; consequence?: string; children: JSX.Element }) {
  const { state } = props;
  const firstKept = createMemo(() => {
    const day = state.total.response()?.meta.expired_before?.slice(0, 10);
    return props.error && day && ((state.before() ?? state.range())?.from ?? "") < day ? day : "";
  });
  const showKept = (): void => {
    const isKept = (state.range()?.from ?? "") >= firstKept();
    props.onView({ comparison: "none", ...(!isKept && { period: { name: "custom", from: firstKept(), to: state.today() } }) });
  };
  return (
    <Show when={firstKept()} fallback={props.children}>
      {(day) => (
        <Notice
          action={
            <button type="button" onClick={showKept}>
              {text.showKept}
            </button>
          }
        >
          {text.expired(days({ from: day(), to: day() }))} {props.consequence}
        </Notice>
      )}
    </Show>
  );
}
