// The counts and errors of one imported file.

import { For } from "solid-js";
import type { EventChunkReceipt, TotalsReceipt } from "../../api/generated";
import { Name } from "../../kit/layout";
import { withFieldNames } from "../../kit/upload";
import { days, formatValue } from "../../model/format";
import { byCount } from "../../model/import/counts";
import { Show } from "../../view/conditional";
import { explain } from "../reasons";
import { importText } from "./text/data";
import { importsText as text } from "./text/imports";

export interface FileResult {
  name: string;
  /** The number of the file's bytes that were processed. */
  bytes: number;
  isDryRun: boolean;
  receipt: EventChunkReceipt | TotalsReceipt;
}

export const hasSkippedLines = ({ receipt }: FileResult): boolean => "dropped" in receipt && Object.values(receipt.dropped).some(Boolean);

export function ImportResult(props: { result: FileResult }) {
  return (
    <div class="import-result">
      <table class="data-table">
        <caption>
          <Name>{props.result.name}</Name>
        </caption>
        <tbody>
          <For each={countsOf(props.result)}>
            {([label, value]) => (
              <tr>
                <th scope="row">{label}</th>
                <td class="number">{value}</td>
              </tr>
            )}
          </For>
        </tbody>
      </table>
      <Show when={remarksOf(props.result).length > 0}>
        <ul class="control-hint">
          <For each={remarksOf(props.result)}>
            {([label, detail]) => (
              <li>
                {label}{" "}
                <span lang="en">
                  <Name>{detail}</Name>
                </span>
              </li>
            )}
          </For>
        </ul>
      </Show>
    </div>
  );
}

type Entry = [label: string, value: string];

function countsOf({ receipt, isDryRun }: FileResult): Entry[] {
  if ("days" in receipt)
    return [
      [text.period, days(receipt)],
      [text.days, formatValue(receipt.days)],
      [text.rows, formatValue(receipt.rows)],
    ];
  const entries: Entry[] = [[isDryRun ? text.wouldAccept : text.accepted, formatValue(receipt.accepted)]];
  if (receipt.duplicates > 0) entries.push([importText.duplicates, formatValue(receipt.duplicates)]);
  for (const [reason, count] of byCount(receipt.dropped)) entries.push([importText.skipped(explain(reason).title), formatValue(count)]);
  return entries;
}

function remarksOf({ receipt }: FileResult): Entry[] {
  if ("days" in receipt) return receipt.notes.map((note) => [text.note, note]);
  const entries = receipt.errors.map(({ line, cause }): Entry => [text.line(formatValue(line)), withFieldNames(cause)]);
  if ((receipt.dropped.malformed ?? 0) > entries.length) entries.push([text.moreErrors, ""]);
  for (const { line, cause } of receipt.warnings) entries.push([text.partialLine(formatValue(line)), withFieldNames(cause)]);
  if (receipt.ignored_columns.length > 0) entries.push([text.ignoredColumns, receipt.ignored_columns.join(", ")]);
  return entries;
}
