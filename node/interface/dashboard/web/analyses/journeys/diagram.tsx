// A flow diagram. The ribbons are SVG, and the labels are ordinary lists on top of them.

import { createEffect, createMemo, createSignal, Index, on } from "solid-js";
import type { JourneyPoint } from "../../api/generated";
import { formatShare, formatValue } from "../../model/format";
import { text } from "../../text";
import { Show } from "../../view/conditional";
import { Icon } from "../../view/icon";
import { Explain } from "../../visits/explain";
import { inSentence, rate } from "../format";
import { Change, Name, Scroller, type Shown } from "../parts";
import { type Box, layOut, type Ribbon, ribbonPath } from "./layout";
import { journeysText } from "./text";

type Props = Shown<"journeys"> & { onCentre: (point: JourneyPoint) => void };

/** The changes of smaller steps are mostly noise. */
const comparedVisitsMin = 50;

const nameOf = (box: Box | undefined): string => (box?.point ? box.point.name || text.unknown.path : text.panels.others);

export function FlowDiagram(props: Props) {
  const layout = createMemo(() => layOut(props.result));
  const [active, setActive] = createSignal<number | null>(null);
  let scroller!: HTMLElement;
  const columnWidth = (): number => scroller.scrollWidth / layout().depths.length;
  const point = createMemo(() => JSON.stringify(props.options.point));
  createEffect(on(point, () => scroller.scrollTo(layout().depths.indexOf(0) * columnWidth(), 0)));
  const heading = (depth: number): string => (depth ? journeysText.depth(depth) : point() ? journeysText.point : journeysText.start);
  const target = ({ to, visits }: Ribbon): string => `${inSentence(nameOf(layout().boxes[to]))}: ${formatValue(visits)}`;
  const targets = (box: Box): string =>
    layout()
      .ribbons.filter(({ from }) => from === box.index)
      .map(target)
      .join(", ");
  const centre = (point: JourneyPoint): void => {
    // The pressed button is about to name another step.
    scroller.focus({ preventScroll: true });
    props.onCentre(point);
  };
  return (
    <>
      <div class="flow-head">
        <p class="analysis-summary" role="status">
          <strong>
            {journeysText.visits(formatValue(props.result.visits))}
            <Change now={props.result.visits} before={props.result.comparison?.visits} />
          </strong>
          {journeysText.hint}
        </p>
        <div class="joined">
          <button type="button" class="step" aria-label={journeysText.earlier} onClick={() => scroller.scrollBy(-columnWidth(), 0)}>
            <Icon name="left" />
          </button>
          <button type="button" class="step" aria-label={journeysText.later} onClick={() => scroller.scrollBy(columnWidth(), 0)}>
            <Icon name="right" />
          </button>
        </div>
      </div>
      <Scroller label={text.app.nav.journeys} ref={(element) => (scroller = element)}>
        <div class="flow" style={{ "--columns": layout().depths.length, "--height": `${layout().height}px` }}>
          <svg viewBox={`0 0 ${layout().depths.length} ${layout().height}`} preserveAspectRatio="none" aria-hidden="true">
            <Index each={layout().ribbons}>
              {(ribbon) => (
                <path d={ribbonPath(ribbon())} classList={{ "is-active": ribbon().from === active() || ribbon().to === active() }}>
                  <title>{`${inSentence(nameOf(layout().boxes[ribbon().from]))} → ${target(ribbon())}`}</title>
                </path>
              )}
            </Index>
          </svg>
          <Index each={layout().depths}>
            {(depth) => (
              <div classList={{ "is-centre": depth() === 0 }}>
                <h3>{heading(depth())}</h3>
                <ul aria-label={heading(depth())}>
                  <Index each={layout().boxes.filter((box) => box.depth === depth())}>
                    {(box) => (
                      <Step
                        {...props}
                        box={box()}
                        heading={heading(depth())}
                        targets={targets(box())}
                        onCentre={centre}
                        onActive={setActive}
                      />
                    )}
                  </Index>
                </ul>
              </div>
            )}
          </Index>
        </div>
      </Scroller>
      <p class="analysis-hint flow-legend" aria-hidden="true">
        <span>
          <span class="analysis-swatch" /> {journeysText.kinds.page}
        </span>
        <span>
          <span class="analysis-swatch" data-series="1" /> {journeysText.kinds.event}
        </span>
        <span>
          <span class="analysis-swatch" data-series="before" /> {journeysText.ends}
        </span>
      </p>
    </>
  );
}

function Step(props: Props & { box: Box; heading: string; targets: string; onActive: (index: number | null) => void }) {
  const ends = (): number => (props.box.depth < 0 ? props.box.entries : props.box.exits);
  const before = (): number | undefined => {
    const { depth, point } = props.box;
    // The remainder sums different steps in each period, so it is not compared.
    if (!point || props.box.visits < comparedVisitsMin) return undefined;
    return props.result.comparison?.nodes.find(
      (other) => other.depth === depth && other.point?.kind === point.kind && other.point.name === point.name,
    )?.visits;
  };
  const [enter, leave] = [() => props.onActive(props.box.index), () => props.onActive(null)];
  return (
    <li
      data-series={props.box.point?.kind === "event" ? 1 : 0}
      style={{ top: `${props.box.top}px`, "--size": `${props.box.height}px`, "--ends": `${rate(ends(), props.box.visits)}%` }}
      onPointerEnter={enter}
      onPointerLeave={leave}
      onFocusIn={enter}
      onFocusOut={leave}
    >
      <Show when={props.box.point} fallback={<i class="flow-name">{nameOf(props.box)}</i>}>
        {(point) => (
          <button
            type="button"
            class="flow-name"
            aria-label={journeysText.centre(nameOf(props.box))}
            onClick={() => props.onCentre(point())}
          >
            <Name>{nameOf(props.box)}</Name>
          </button>
        )}
      </Show>
      <Explain
        title={`${inSentence(nameOf(props.box))}, ${props.heading}`}
        cell={{ report: "journeys", options: props.options, depth: props.box.depth, point: props.box.point }}
      >
        {formatValue(props.box.visits)}
      </Explain>
      <Change now={props.box.visits} before={before()} />
      <Show when={ends() > 0}>
        <small class="muted"> · {journeysText[props.box.depth < 0 ? "entries" : "exits"](formatShare(ends(), props.box.visits))}</small>
      </Show>
      <Show when={props.targets}>
        <span class="visually-hidden">
          {journeysText.next} {props.targets}
        </span>
      </Show>
    </li>
  );
}
