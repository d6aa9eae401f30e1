// A table of cohorts or dimension values, whose cells are coloured by the share that returned.

import { createMemo, Index } from "solid-js";
import type { CohortRow } from "../../api/generated";
import { dimensionLabel, valueLabel } from "../../model/dimensions";
import { formatShort, formatTick, formatValue } from "../../model/format";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { Explain } from "../../visits/explain";
import { formatRate, inSentence, rate } from "../format";
import { Name, rowsShownMax, type Shown, Table } from "../parts";
import { analysesText } from "../text";
import { highestRate, returnRate } from "./cohorts";
import { retentionText } from "./text";

export function HeatMap(props: Shown<"retention"> & { isBreakdown?: boolean }) {
  const interval = () => props.options.interval ?? "week";
  const dimension = (): string => props.options.dimension ?? "";
  const { guestScope } = useClient();
  // A cohort that is hidden from a guest arrives without people.
  const cohorts = (): CohortRow[] => props.result.cohorts.filter(({ people }) => people > 0 || !guestScope);
  const rows = (): CohortRow[] => (props.isBreakdown ? props.result.breakdown.slice(0, rowsShownMax) : cohorts());
  const offsets = createMemo(() => props.result.total.eligible.flatMap((people, offset) => (offset > 0 && people > 0 ? [offset] : [])));
  const highest = createMemo(() => highestRate(rows()));
  const hasBuyers = (): boolean => props.result.total.customers > 0;
  const title = (): string =>
    props.isBreakdown ? dimensionLabel(dimension()) : retentionText.bases[props.options.cohort ?? "first_visit"];
  const column = (offset: number): string => `${retentionText.units[interval()]} ${offset}`;

  /** `part` selects the row in the API. The comparison period's row has none, and cannot be opened. */
  const Row = (own: { row: CohortRow; name: string; class?: string; part?: { cohort?: string; value?: string } }) => {
    const Figure = (figure: { column: string; people: number | undefined; value: string; offset?: number; purchase?: number }) => (
      <Show when={own.part && figure.people} fallback={figure.value}>
        <Explain
          title={`${inSentence(own.name)}, ${figure.column}`}
          cell={{ report: "retention", options: props.options, offset: figure.offset ?? 0, purchase: figure.purchase ?? null, ...own.part }}
        >
          {figure.value}
        </Explain>
      </Show>
    );
    return (
      <tr class={own.class}>
        <th scope="row">
          <Name>{own.name}</Name>
        </th>
        <td>
          <Figure column={analysesText.people} people={own.row.people} value={formatValue(own.row.people)} />
        </td>
        <Index each={offsets()}>
          {(offset) => (
            <Show when={own.row.eligible[offset()]} fallback={<td />}>
              <td class="heat" style={{ "--heat": `${own.part ? rate(returnRate(own.row, offset()) ?? 0, highest()) : 0}%` }}>
                <Figure
                  column={column(offset())}
                  people={own.row.returned[offset()]}
                  offset={offset()}
                  value={formatValue(returnRate(own.row, offset()), "rate")}
                />
              </td>
            </Show>
          )}
        </Index>
        <Show when={hasBuyers()}>
          <td>
            <Figure
              column={retentionText.repeat}
              people={own.row.repeat_customers}
              purchase={2}
              value={formatRate(own.row.repeat_customers, own.row.customers)}
            />
          </td>
          <td>
            <Figure
              column={retentionText.firstPurchases}
              people={own.row.customers}
              purchase={1}
              value={formatShort(own.row.revenue_per_customer)}
            />
          </td>
        </Show>
      </tr>
    );
  };
  const head = (
    <>
      <th scope="col">{title()}</th>
      <th scope="col">{analysesText.people}</th>
      <Index each={offsets()}>
        {(offset) => (
          <th scope="col" class="heat">
            {column(offset())}
          </th>
        )}
      </Index>
      <Show when={hasBuyers()}>
        <th scope="col">{retentionText.repeat}</th>
        <th scope="col">{retentionText.perCustomer}</th>
      </Show>
    </>
  );
  return (
    <Table label={title()} class="cohorts" head={head} rowCount={props.isBreakdown ? props.result.breakdown.length : 0}>
      <Show
        when={!props.isBreakdown}
        fallback={
          <Index each={rows()}>
            {(row) => <Row row={row()} name={valueLabel(dimension(), row().label)} part={{ value: row().label }} />}
          </Index>
        }
      >
        <Index each={rows()}>
          {(row) => <Row row={row()} name={formatTick(row().label, interval(), false, true)} part={{ cohort: row().label }} />}
        </Index>
        <Row row={props.result.total} name={analysesText.total} class="is-total" part={{}} />
        <Show when={props.result.comparison?.total.people ? props.result.comparison : null}>
          {(before) => <Row row={before().total} name={analysesText.comparisonPeriod} class="muted" />}
        </Show>
      </Show>
    </Table>
  );
}
