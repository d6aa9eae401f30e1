// The legend of the chart. It names each layer that is drawn, and gives the dates of the period and its comparison.

import type { Day, Range } from "../model/dates";
import { days, formatShare } from "../model/format";
import { text } from "../text";
import { Show } from "./conditional";

export function Legend(props: {
  range: Range | null;
  /** `null` if no comparison is drawn. */
  before: Range | null;
  today: Day;
  /** The typical error of the forecast, or `null` if no expected range is drawn. */
  error: number | null;
  /** Whether the line ends in an incomplete bucket, which is dotted. */
  isIncomplete: boolean;
  /** Whether the chart shows future buckets. */
  isAhead: boolean;
  hasImported: boolean;
}) {
  return (
    <p class="legend muted">
      <Show when={props.range}>
        {(range) => (
          <span data-testid="range">
            <span class="swatch" /> {days(range(), props.today)}
          </span>
        )}
      </Show>
      <Show when={props.before}>
        {(before) => (
          <span data-testid="compared">
            <span class="swatch is-before" /> {days(before(), props.today)}
          </span>
        )}
      </Show>
      <Show when={props.hasImported}>
        <span data-testid="imported">
          <span class="swatch is-band is-imported" /> {text.imported.label}
        </span>
      </Show>
      <Show when={props.isIncomplete}>
        <span>
          <span class="swatch is-incomplete" /> {text.metrics.incomplete}
        </span>
      </Show>
      <Show when={props.isAhead}>
        <span>
          <span class="swatch is-ahead" /> {text.forecast.ahead}
        </span>
      </Show>
      <Show when={props.error !== null}>
        <span title={text.forecast.bandHint}>
          <span class="swatch is-band" /> {text.forecast.bandWithError(formatShare(props.error ?? 0, 1))}
        </span>
      </Show>
    </p>
  );
}
