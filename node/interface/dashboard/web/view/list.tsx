// The table of a panel. Clicking a row filters the dashboard by its value, and clicking a number opens its visits.

import { createMemo, For, Index } from "solid-js";
import { dimensionLabel, propertyKey } from "../model/dimensions";
import { type Filter, filterForRow, isSame } from "../model/filters";
import { formatChange, formatShare, formatShort, formatValue, markEstimate } from "../model/format";
import { formatColumnAmount, mainAmount, otherAmounts, showsCents } from "../model/money";
import { type Column, type ColumnName, isComparedColumn, type ListRow } from "../model/panels";
import { numberOf, type Value } from "../model/values";
import { ratingOf } from "../model/vitals";
import { text } from "../text";
import { Explain, type ExplainOptions, useExplain } from "../visits/explain";
import { Show } from "./conditional";
import { RatingMark } from "./rating";
import { ValueIcon } from "./value_icon";

const { columns: names } = text.panels;

/** With more number columns than this, a narrow card puts them below the row's name. It always does so for page paths. */
const inlineNumbersMax = 3;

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
  /** The currency that the sales column prefers. */
  currency: string | null;
  showsFlags: boolean;
  filters: Filter[];
  /** Returns the filters and the metric with which a column was counted. */
  selectionOf: (column: Column) => Pick<ExplainOptions, "baseFilters" | "metric">;
}

export function List(
  props: ListContext & { rows: ListRow[]; onSort: (column: ColumnName) => void; onPick: (dimension: string, value: string) => void },
) {
  const explain = useExplain();
  const most = createMemo(() => Math.max(0, ...props.rows.map((row) => (row.isRemainder ? 0 : barValue(row, props)))));
  const cellsOf = (column: Column) => props.rows.map((row) => row.cells[column.name]);
  const withCents = createMemo(() => props.columns.filter((column) => showsCents(cellsOf(column), props.currency)));
  const numbers = (): number => props.columns.length + Number(showsShare(props)) + Number(props.isCompared);
  return (
    <div class="list-frame">
      <table
        class="list"
        aria-description={explain ? text.explain.rowKeys : undefined}
        classList={{ "is-wide": numbers() > inlineNumbersMax || props.dimension.endsWith("page") }}
      >
        <thead>
          <tr>
            <th scope="col">
              {props.columns[0]?.name === "orders" && propertyKey(props.dimension) ? text.panels.product : dimensionLabel(props.dimension)}
            </th>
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
                  <Show when={isComparedColumn(column) && props.isCompared}>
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
          <Index each={props.rows}>{(row) => <TableRow {...props} row={row()} most={most()} withCents={withCents()} />}</Index>
        </tbody>
      </table>
    </div>
  );
}

/** The share column is shown only if there is space for it. */
const showsShare = (list: ListContext): boolean =>
  list.columns[0]?.name === "visitors" && list.columns.length + Number(list.isCompared) < 3;

const columnLabel = (column: Column, hasRevenue: boolean): string =>
  column.name === "buyers" && !hasRevenue ? names.converted : (column.label ?? names[column.name]);

const barValue = (row: ListRow, list: ListContext): number => numberOf(row.cells[list.sorted.name], list.currency) ?? 0;

function TableRow(
  props: ListContext & { row: ListRow; most: number; withCents: Column[]; onPick: (dimension: string, value: string) => void },
) {
  const amount = (): number => barValue(props.row, props);
  const width = (): number => (props.row.isRemainder || amount() <= 0 ? 0 : Math.max(0.5, (amount() / props.most) * 100));
  const isPicked = (): boolean => props.filters.some((filter) => isSame(filter, filterForRow(props.dimension, props.row.value)));
  const pick = (): void => void (props.row.isRemainder || props.onPick(props.dimension, props.row.value));
  return (
    // The button in the row handles the keyboard, and its click event bubbles up to the row.
    <tr
      classList={{ "is-remainder": props.row.isRemainder, "is-picked": isPicked() }}
      data-value={props.row.value}
      onClick={pick}
      onKeyDown={moveInRow}
    >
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
            <ValueIcon dimension={props.dimension} value={props.row.value} showsFlags={props.showsFlags} />
            <bdi>{props.row.label}</bdi>
          </button>
        </Show>
      </th>
      <For each={props.columns}>
        {(column) => {
          const value = () => props.row.cells[column.name];
          const Figure = () => (
            <Show
              when={column.kind === "money"}
              fallback={markEstimate(formatShort(value(), column.kind), props.isEstimate(column) && value() != null)}
            >
              <Sales value={value()} currency={props.currency} hasCents={props.withCents.includes(column)} />
            </Show>
          );
          return (
            <>
              <td
                class={"number is-" + column.name}
                classList={{ "is-none": !numberOf(value()) }}
                data-column={column.name}
                title={formatValue(value(), column.kind)}
              >
                <Show when={!props.row.isRemainder && value() != null} fallback={<Figure />}>
                  <Explain
                    {...props.selectionOf(column)}
                    title={`${columnLabel(column, props.hasRevenue)} · ${props.row.label}`}
                    filters={[["is", props.dimension, [props.row.value]]]}
                    tabindex={-1}
                  >
                    <Figure />
                  </Explain>
                </Show>
                <Show when={ratingOf(column.name, numberOf(value()))}>{(rating) => <RatingMark rating={rating()} />}</Show>
                <Show when={(column.name === "carted" || column.name === "orders") && "viewed" in props.row.cells}>
                  <span class="of-views">{shareOfViews(props.row, column)}</span>
                </Show>
              </td>
              <Show when={column.name === "visitors" && showsShare(props)}>
                <td class="number is-part">{props.visitors === null ? "" : formatShare(numberOf(value()) ?? 0, props.visitors)}</td>
              </Show>
              <Show when={isComparedColumn(column) && props.isCompared}>
                <td class={"number is-change " + tone(props.row)}>{props.row.change === null ? "" : formatChange(props.row.change)}</td>
              </Show>
            </>
          );
        }}
      </For>
    </tr>
  );
}

/** A row is one tab stop. The arrow keys move between its name and its numbers. */
function moveInRow(event: KeyboardEvent & { currentTarget: HTMLElement }): void {
  const move = event.key === "ArrowRight" ? 1 : event.key === "ArrowLeft" ? -1 : 0;
  const buttons = [...event.currentTarget.querySelectorAll("button")];
  if (move) buttons[buttons.indexOf(event.target as HTMLButtonElement) + move]?.focus();
}

/** A product can be bought without a view. A share above 100% would be meaningless, so it is omitted. */
function shareOfViews({ cells }: ListRow, column: Column): string {
  const [count, views] = [numberOf(cells[column.name]) ?? 0, numberOf(cells.viewed) ?? 0];
  return count > 0 && count <= views ? ` (${formatShare(count, views)})` : "";
}

/** Shows one amount, so that all rows have the same height. A plus sign marks sales in further currencies. */
export function Sales(props: { value: Value | undefined; currency: string | null; hasCents: boolean }) {
  const main = () => mainAmount(props.value, props.currency);
  const others = () => otherAmounts(props.value, main()?.currency ?? null);
  return (
    <>
      {formatColumnAmount(main(), props.hasCents)}
      <Show when={others().length > 0}>
        <span class="other-currencies">
          {" +"}
          <span class="visually-hidden">{" " + formatShort(others(), "money")}</span>
        </span>
      </Show>
    </>
  );
}

const tone = ({ change, isSignificant }: ListRow): string => (!change || !isSignificant ? "is-even" : change > 0 ? "is-good" : "is-bad");
