// The table of a panel. Clicking a row filters the dashboard by its value.

import { For, Index } from "solid-js";
import { dimensionLabel } from "../model/dimensions";
import { type Filter, filterForRow, isSame } from "../model/filters";
import { dash, formatChange, formatShare, formatShort, formatValue, markEstimate } from "../model/format";
import type { Column, ColumnName, ListRow } from "../model/panels";
import { amounts, numberOf } from "../model/values";
import { text } from "../text";
import { Show } from "./conditional";

const { columns: names } = text.panels;

interface ListContext {
  dimension: string;
  columns: Column[];
  /** The column that determines the row order and the bar lengths. */
  sorted: Column;
  isCompared: boolean;
  hasRevenue: boolean;
  isEstimate: (column: Column) => boolean;
  /** The total visitors in the range. */
  visitors: number | null;
  filters: Filter[];
}

export function List(
  props: ListContext & { rows: ListRow[]; onSort: (column: ColumnName) => void; onPick: (dimension: string, value: string) => void },
) {
  const most = (): number =>
    props.rows.reduce((most, row) => (row.isRemainder ? most : Math.max(most, numberOf(row.cells[props.sorted.name]) ?? 0)), 0);
  return (
    <div class="list-frame">
      <table class="list" classList={{ "is-wide": props.columns.length > 3 }}>
        <thead>
          <tr>
            <th scope="col">{dimensionLabel(props.dimension)}</th>
            <For each={props.columns}>
              {(column) => (
                <>
                  <th
                    scope="col"
                    class={"number is-" + column.name}
                    aria-sort={column.name === props.sorted.name ? "descending" : undefined}
                  >
                    <button
                      type="button"
                      class="sort"
                      title={
                        column.name === "conversion"
                          ? text.panels.conversionTitle
                          : text.panels.sortBy(columnLabel(column, props.hasRevenue))
                      }
                      onClick={() => props.onSort(column.name)}
                    >
                      {columnLabel(column, props.hasRevenue)}
                    </button>
                  </th>
                  <Show when={column.name === "visitors" && showsShare(props)}>
                    <th scope="col" class="number is-part" title={names.part}>
                      <span class="visually-hidden">{names.part}</span>%
                    </th>
                  </Show>
                  <Show when={column.name === "visitors" && props.isCompared}>
                    <th scope="col" class="number is-change">
                      {names.change}
                    </th>
                  </Show>
                </>
              )}
            </For>
          </tr>
        </thead>
        <tbody>
          {/* Rows are keyed by index, so that a refresh does not move the focus. */}
          <Index each={props.rows}>{(row) => <TableRow {...props} row={row()} most={most()} />}</Index>
        </tbody>
      </table>
    </div>
  );
}

/** The share column is shown only if there is space for it. */
const showsShare = (list: ListContext): boolean => list.columns.length < 3;

const columnLabel = (column: Column, hasRevenue: boolean): string =>
  column.name === "buyers" && !hasRevenue ? names.converted : names[column.name];

function TableRow(props: ListContext & { row: ListRow; most: number; onPick: (dimension: string, value: string) => void }) {
  const amount = (): number => numberOf(props.row.cells[props.sorted.name]) ?? 0;
  const width = (): number => (props.row.isRemainder || amount() <= 0 ? 0 : Math.max(0.5, (amount() / props.most) * 100));
  const isPicked = (): boolean => props.filters.some((filter) => isSame(filter, filterForRow(props.dimension, props.row.value)));
  const pick = (): void => void (props.row.isRemainder || props.onPick(props.dimension, props.row.value));
  return (
    // The button in the row handles the keyboard, and its click event bubbles up to the row.
    <tr classList={{ "is-remainder": props.row.isRemainder, "is-picked": isPicked() }} data-value={props.row.value} onClick={pick}>
      <th scope="row">
        <svg class="bar" viewBox="0 0 100 1" preserveAspectRatio="none" aria-hidden="true">
          <rect width={width()} height="1" />
        </svg>
        <Show
          when={!props.row.isRemainder}
          fallback={
            <span class="value" title={text.panels.othersTitle}>
              {text.panels.others}
            </span>
          }
        >
          <button type="button" class="value" title={props.row.label} aria-pressed={isPicked()}>
            {props.row.label}
          </button>
        </Show>
      </th>
      <For each={props.columns}>
        {(column) => {
          const value = () => props.row.cells[column.name];
          return (
            <>
              <td
                class={"number is-" + column.name}
                classList={{ "is-none": !numberOf(value()), "is-stacked": amounts(value()).length > 1 }}
                data-column={column.name}
                title={formatValue(value(), column.kind)}
              >
                {markEstimate(formatShort(value(), column.kind), props.isEstimate(column) && value() != null)}
              </td>
              <Show when={column.name === "visitors" && showsShare(props)}>
                <td class="number is-part">{props.visitors === null ? "" : formatShare(numberOf(value()) ?? 0, props.visitors)}</td>
              </Show>
              <Show when={column.name === "visitors" && props.isCompared}>
                <td class={"number is-change " + tone(props.row.change)}>
                  {props.row.change === null ? dash : formatChange(props.row.change)}
                </td>
              </Show>
            </>
          );
        }}
      </For>
    </tr>
  );
}

const tone = (change: number | null): string => (!change ? "is-even" : change > 0 ? "is-good" : "is-bad");
