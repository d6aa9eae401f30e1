// The cards, tables and small figures that the analysis pages share.

import type { Accessor, JSX } from "solid-js";
import type { AnalysisKind, AnalysisOptions, AnalysisResponse } from "../api/analyses";
import { Loading } from "../kit/load";
import { formatChange, formatValue, type Kind, roundedChange } from "../model/format";
import { UnlessExpired } from "../reports/parts";
import { text } from "../text";
import { Show } from "../view/conditional";
import type { ReportProps } from "../view/dashboard_state";
import { DownloadButton } from "../view/download";
import { Progress } from "../view/progress";
import { type Analysis, optionsOf } from "./request";
import { analysesText } from "./text";
import "./analyses.css";

/** A table shows `rowsShownMax` rows. More are fetched for the CSV file, and to find each row in the comparison period. */
export const rowsShownMax = 20;
export const rowsMax = 1_000;

export function Card(props: {
  title: string;
  controls?: JSX.Element;
  download?: (() => Promise<void>) | undefined;
  children: JSX.Element;
}) {
  return (
    <section class="card analysis" aria-label={props.title}>
      <header>
        <h2>{props.title}</h2>
        <div class="analysis-controls">{props.controls}</div>
        <Show when={props.download}>
          {(download) => (
            <DownloadButton title={text.panels.download(props.title)} download={download()}>
              CSV
            </DownloadButton>
          )}
        </Show>
      </header>
      {props.children}
    </section>
  );
}

/** A response and the options that it belongs to. While the next response loads, they differ from those in the URL. */
export interface Shown<Kind extends AnalysisKind> {
  result: AnalysisResponse<Kind>;
  options: AnalysisOptions<Kind>;
}

/** Shows the response of an analysis, or its error, or the message that `empty` returns. */
export function Result<Kind extends AnalysisKind>(props: {
  page: ReportProps;
  of: Analysis<Kind>;
  empty?: (result: AnalysisResponse<Kind>) => string | false;
  children: (shown: Shown<Kind>) => JSX.Element;
}) {
  const current = (): Shown<Kind> | null => {
    const [result, request] = [props.of.response(), props.of.request()];
    return result && request && { result, options: optionsOf<AnalysisOptions<Kind>>(request) };
  };
  const Content = (own: { shown: Accessor<Shown<Kind>> }) =>
    props.children({
      get result() {
        return own.shown().result;
      },
      get options() {
        return own.shown().options;
      },
    });
  return (
    <div class="analysis-body" classList={{ "is-loading": props.of.isLoading() }} aria-busy={props.of.isLoading()}>
      <Progress isSlow={props.of.isSlow()} />
      <Show when={!props.of.error()} fallback={<Failure page={props.page} message={props.of.error()} />}>
        <Show when={current()} fallback={<Loading />}>
          {(shown) => (
            <Show when={props.empty?.(shown().result)} fallback={<Content shown={shown} />}>
              {(message) => <p class="note muted">{message()}</p>}
            </Show>
          )}
        </Show>
      </Show>
    </div>
  );
}

export function Failure(props: { page: ReportProps; message: string | null }) {
  return (
    <UnlessExpired {...props.page} error={props.message}>
      <div class="note missing" role="alert">
        <p class="warning">{props.message}</p>
        <button type="button" onClick={props.page.state.refresh.now}>
          {text.app.tryAgain}
        </button>
      </div>
    </UnlessExpired>
  );
}

/** A region that scrolls sideways if its content is too wide. */
export function Scroller(props: { label: string; ref?: (element: HTMLElement) => void; children: JSX.Element }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a region must be focusable to be scrolled with the keyboard.
    <figure class="analysis-scroller" aria-label={props.label} tabindex="0" ref={(element) => props.ref?.(element)}>
      {props.children}
    </figure>
  );
}

/** `rowCount` is the number of available rows, if only the first `rowsShownMax` are shown. */
export function Table(props: { label: string; class?: string; rowCount?: number; head: JSX.Element; children: JSX.Element }) {
  return (
    <>
      <Scroller label={props.label}>
        <table class={"analysis-table " + (props.class ?? "")}>
          <thead>
            <tr>{props.head}</tr>
          </thead>
          <tbody>{props.children}</tbody>
        </table>
      </Scroller>
      <Show when={(props.rowCount ?? 0) > rowsShownMax}>
        <p class="analysis-hint">{analysesText.limited(rowsShownMax)}</p>
      </Show>
    </>
  );
}

/** A visitor's text, cut off at the end of its line. */
export const Name = (props: { children: string }) => (
  <bdi class="analysis-name" title={props.children}>
    {props.children}
  </bdi>
);

export const Meter = (props: { percent: number | null }) => (
  <span class="analysis-meter" style={{ "--size": `${Math.max(0, props.percent ?? 0)}%` }} />
);

/** The change since the comparison period. It has a colour only if it `isMeaningful`. */
export function Change(props: { now: number | null | undefined; before: number | null | undefined; kind?: Kind; isMeaningful?: boolean }) {
  const change = (): number | null => {
    const { now, before, kind = "count" } = props;
    if (now == null || before == null) return null;
    if (kind === "rate" || kind === "percent") return roundedChange(now - before, kind);
    return before === 0 ? null : roundedChange((100 * (now - before)) / Math.abs(before), kind);
  };
  const tone = (): string => (!props.isMeaningful || !change() ? "muted" : change()! > 0 ? "is-good" : "is-bad");
  return (
    <Show when={change() !== null}>
      <small class={"analysis-change " + tone()} title={analysesText.earlier(formatValue(props.before, props.kind))}>
        {formatChange(change() ?? 0, props.kind)}
      </small>
    </Show>
  );
}
