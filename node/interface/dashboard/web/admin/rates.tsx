// The exchange rates that convert the orders of all sites.

import { createSignal, For } from "solid-js";
import type { RatesDocument, RatesReceipt } from "../api/generated";
import { Form } from "../kit/form";
import { Card } from "../kit/layout";
import { createLoad, Loaded } from "../kit/load";
import { checkSize, detectedNotation, FileField, fileError, NotationFields, upload } from "../kit/upload";
import { days, formatValue, locale } from "../model/format";
import { Show } from "../view/conditional";
import { useClient } from "../view/session";
import { adminText } from "./text";

const { rates: text } = adminText;
const path = "/api/v1/rates";
const mebibytesMax = 8;

export function Rates() {
  const client = useClient();
  const table = createLoad((signal) => client.request<RatesDocument>("GET", path, { signal }));
  const [file, setFile] = createSignal<File>();
  const [notation, setNotation] = createSignal(detectedNotation);
  const [result, setResult] = createSignal("");
  const load = async (file: File): Promise<void> => {
    checkSize(file, mebibytesMax);
    const receipt = await upload<RatesReceipt>(client, path, file, { query: notation() }).catch((error) =>
      Promise.reject(fileError(file, error)),
    );
    setResult(text.loaded(formatValue(receipt.added), formatValue(receipt.changed), formatValue(receipt.unchanged)));
    table.reload();
  };
  return (
    <>
      <Card title={adminText.sections.rates} hint={text.hint}>
        <Form submit={text.load} done={result()} disabled={!file()} onSubmit={() => load(file()!)}>
          <FileField label={text.file} hint={text.fileHint} onChange={([first]) => setFile(first)} />
          <details>
            <summary>{text.notation}</summary>
            <div class="fields">
              <NotationFields value={notation()} onChange={setNotation} />
            </div>
          </details>
        </Form>
      </Card>
      <Card title={text.stored}>
        <Loaded load={table}>{(table) => <RateTable rows={table().currencies} />}</Loaded>
      </Card>
    </>
  );
}

function RateTable(props: { rows: RatesDocument["currencies"] }) {
  return (
    <Show when={props.rows.length > 0} fallback={<p class="placeholder">{text.none}</p>}>
      <table class="data-table">
        <thead>
          <tr>
            <th scope="col">{text.currency}</th>
            <th scope="col">{text.period}</th>
            <th scope="col" class="number">
              {text.latest}
            </th>
          </tr>
        </thead>
        <tbody>
          <For each={props.rows}>
            {(row) => (
              <tr>
                <th scope="row">{row.currency}</th>
                <td>{days({ from: row.first_day, to: row.last_day })}</td>
                <td class="number">{Number(row.rate).toLocaleString(locale, { maximumFractionDigits: 9 })}</td>
              </tr>
            )}
          </For>
        </tbody>
      </table>
    </Show>
  );
}
