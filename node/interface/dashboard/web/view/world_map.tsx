// A world map shaded by value. Clicking a country filters by it. The map repeats the data of the list, which keyboard and screen reader
// users use instead.

import world from "virtual:world";
import { createMemo, createSignal, For } from "solid-js";
import { valueLabel } from "../model/dimensions";
import { shade } from "../model/shade";
import { Show } from "./conditional";

export interface CountryValue {
  code: string;
  value: number;
  /** The formatted value. */
  text: string;
}

const codes = Object.keys(world.shapes);

export default function WorldMap(props: { label: string; values: CountryValue[]; onPick: (code: string) => void }) {
  const [hovered, setHovered] = createSignal<{ code: string; left: number; top: number } | null>(null);
  const byCode = createMemo(() => new Map(props.values.map((value) => [value.code, value])));
  const most = (): number => props.values.reduce((most, { value }) => Math.max(most, value), 0);
  const className = (code: string): string => "land is-" + shade(byCode().get(code)?.value ?? 0, most());
  const codeAt = (event: MouseEvent): string | null => (event.target instanceof Element ? event.target.getAttribute("data-code") : null);
  let container!: HTMLDivElement;
  const hover = (event: PointerEvent): void => {
    const code = codeAt(event);
    const box = container.getBoundingClientRect();
    setHovered(code ? { code, left: event.clientX - box.left, top: event.clientY - box.top } : null);
  };
  const pick = (event: MouseEvent): void => {
    const code = codeAt(event);
    if (code && byCode().has(code)) props.onPick(code);
  };
  return (
    <div class="map" ref={container}>
      {/* biome-ignore lint/a11y/useKeyWithClickEvents: the list next to the map handles the keyboard. */}
      <svg
        viewBox={`0 0 ${world.width} ${world.height}`}
        role="img"
        aria-label={props.label}
        data-testid="map"
        onPointerMove={hover}
        onPointerLeave={() => setHovered(null)}
        onClick={pick}
      >
        <For each={codes}>
          {(code) => (
            <path class={className(code)} classList={{ "has-visitors": byCode().has(code) }} d={world.shapes[code]} data-code={code} />
          )}
        </For>
        <For each={props.values.filter(({ code }) => world.points[code])}>
          {({ code }) => (
            <circle
              class={className(code) + " has-visitors"}
              cx={world.points[code]![0]}
              cy={world.points[code]![1]}
              r="5"
              data-code={code}
            />
          )}
        </For>
      </svg>
      <Show when={hovered()}>
        {(point) => (
          <div
            class="map-tip"
            classList={{ "is-left": point().left > container.clientWidth / 2 }}
            style={{ transform: `translate(${point().left}px, ${point().top}px)` }}
          >
            <div class="tip-box">
              {valueLabel("visit:country", point().code)} <strong>{byCode().get(point().code)?.text ?? "0"}</strong>
            </div>
          </div>
        )}
      </Show>
    </div>
  );
}
