// Downloads the events of a period as CSV or JSON Lines.

import { createSignal, onCleanup } from "solid-js";
import { invalid, sitePath } from "../../api/client";
import type { Site } from "../../api/types";
import { Field, Select } from "../../kit/fields";
import { Form } from "../../kit/form";
import { Card } from "../../kit/layout";
import { fileName } from "../../model/csv";
import { startOfMonth, todayIn } from "../../model/dates";
import { formatBytes } from "../../model/format";
import { text as dashboardText } from "../../text";
import { Show } from "../../view/conditional";
import { saveCsv, saveFile } from "../../view/download";
import { useClient } from "../../view/session";
import { exportText as text } from "./text/data";

const formats = [
  { value: "text/csv", label: "CSV" },
  { value: "application/x-ndjson", label: "JSON Lines" },
] as const;
const periods = (["all", "custom"] as const).map((value) => ({ value, label: dashboardText.period.names[value] }));
/** An error is the last line of a JSON export, and is shorter than this. */
const lastLineBytes = 4_096;

export function Export(props: { site: Site }) {
  const client = useClient();
  const today = todayIn(props.site.timezone, new Date());
  const [format, setFormat] = createSignal<(typeof formats)[number]["value"]>("text/csv");
  const [period, setPeriod] = createSignal<"all" | "custom">("all");
  const [from, setFrom] = createSignal(startOfMonth(today));
  const [to, setTo] = createSignal(today);
  const [received, setReceived] = createSignal(0);
  const controller = new AbortController();
  onCleanup(() => controller.abort());

  const download = async (): Promise<void> => {
    const [type, site_id] = [format(), props.site.domain];
    const date_range = period() === "all" ? "all" : ([from(), to()] as [string, string]);
    const response = await client.fetch(`${sitePath(site_id)}/events?range=${date_range}`, {
      headers: { Accept: type },
      signal: controller.signal,
    });
    const counter = new TransformStream<Uint8Array, Uint8Array>({
      transform(block, output) {
        setReceived(received() + block.length);
        output.enqueue(block);
      },
    });
    // Browsers keep a large blob on disk.
    const file = await new Response(response.body?.pipeThrough(counter)).blob().catch(() => null);
    setReceived(0);
    const name = fileName({ site_id, date_range }, "events");
    if (!file || (type !== "text/csv" && /(^|\n)\{"error":.*\n?$/.test(await file.slice(-lastLineBytes).text())))
      throw invalid(text.incomplete);
    if (type === "text/csv") saveCsv(name, file);
    else saveFile(name.replace(/csv$/, "jsonl"), new Blob([file], { type }));
  };

  return (
    <Card title={text.title} hint={text.hint}>
      <Form
        submit={text.download}
        onSubmit={download}
        actions={
          <Show when={received() > 0}>
            <span class="muted">{text.received(formatBytes(received()))}</span>
          </Show>
        }
      >
        <div class="field-grid">
          <Select label={dashboardText.period.label} value={period()} options={periods} onChange={setPeriod} />
          <Select label={text.format} value={format()} options={formats} onChange={setFormat} />
        </div>
        <Show when={period() === "custom"}>
          <div class="field-grid">
            <Field label={dashboardText.period.firstDay} type="date" value={from()} onInput={setFrom} max={to()} required />
            <Field label={dashboardText.period.lastDay} type="date" value={to()} onInput={setTo} min={from()} required />
          </div>
        </Show>
      </Form>
    </Card>
  );
}
