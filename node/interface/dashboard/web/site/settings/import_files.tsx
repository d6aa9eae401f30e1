// Imports files of events or orders, and the daily totals of Plausible and Google Analytics.

import { createSignal, Index } from "solid-js";
import { invalid } from "../../api/client";
import type { TotalsReceipt } from "../../api/generated";
import type { Site } from "../../api/types";
import { CurrencySelect } from "../../kit/currency";
import { Select } from "../../kit/fields";
import { Card, Notice } from "../../kit/layout";
import { checkSize, detectedNotation, FileField, fileError, NotationFields, upload } from "../../kit/upload";
import { uploadEvents } from "../../model/import/event_file";
import { FileError } from "../../model/import/log_file";
import { Retry } from "../../model/import/retry";
import { plainName } from "../../model/names";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { type FileResult, hasSkippedLines, ImportResult } from "./import_result";
import { createImportControls, type ImportRun } from "./import_run";
import { importText } from "./text/data";
import { importsText as text } from "./text/imports";

const kinds = (["events", "plausible", "ga4"] as const).map((value) => ({ value, label: text.kinds[value] }));
const totalsMebibytesMax = 64;

export function ImportFiles(props: { site: Site; onEnd: () => void }) {
  const client = useClient();
  const [kind, setKind] = createSignal<(typeof kinds)[number]["value"]>("events");
  const [files, setFiles] = createSignal<File[]>([]);
  const [notation, setNotation] = createSignal(detectedNotation);
  const [currency, setCurrency] = createSignal("");
  const [results, setResults] = createSignal<FileResult[]>([]);
  const [outcome, setOutcome] = createSignal<"done" | "previewed" | "stopped" | "previewStopped" | null>(null);
  const progress = (): number =>
    results().reduce((sum, { bytes }) => sum + bytes, 0) / (files().reduce((sum, { size }) => sum + size, 0) || 1);

  const importFile = async (file: File, { isDryRun, signal, onRetrying }: ImportRun): Promise<void> => {
    const retry = new Retry({ signal, onRetrying });
    const common = { site: props.site.domain, name: file.name, dry_run: isDryRun, ...notation() };
    const post = <Result,>(route: string, body: BodyInit, query: object): Promise<Result> =>
      retry
        .repeat(() => upload<Result>(client, "/api/v1/imports/" + route, body, { query: { ...common, ...query }, signal }))
        .finally(() => retry.recordProgress());
    const [earlier, fallback] = [results(), currency()];
    const onProgress = (bytes: number, receipt: FileResult["receipt"]): void =>
      void setResults([...earlier, { name: file.name, bytes, isDryRun, receipt }]);
    if (kind() === "events")
      return uploadEvents(file, {
        post: (body, position) => post("events", body as BodyInit, { ...position, currency: fallback }),
        onProgress,
      });
    checkSize(file, totalsMebibytesMax);
    onProgress(file.size, await post<TotalsReceipt>("totals", file, { product: kind() }));
  };

  const importAll = async (run: ImportRun): Promise<void> => {
    setResults([]);
    setOutcome(null);
    for (const file of files()) {
      try {
        await importFile(file, run);
      } catch (error) {
        if (run.signal.aborted) return void setOutcome(run.isDryRun ? "previewStopped" : "stopped");
        throw error instanceof FileError ? invalid(importText.problems[error.problem](plainName(file.name))) : fileError(file, error);
      }
    }
    setOutcome(run.isDryRun ? "previewed" : "done");
  };
  const { isRunning, ImportControls } = createImportControls(importAll, props.onEnd);
  const hasSkipped = (): boolean => results().some(hasSkippedLines);

  return (
    <Card title={text.title} hint={text.hint}>
      <div class="fields">
        <Select label={text.kind} options={kinds} value={kind()} disabled={isRunning()} onChange={setKind} />
        <FileField label={text.files} hint={text.filesHints[kind()]} multiple disabled={isRunning()} onChange={setFiles} />
        <details>
          <summary>{text.notation}</summary>
          <div class="fields">
            <NotationFields value={notation()} onChange={setNotation} />
            <Show when={kind() === "events"}>
              <CurrencySelect label={text.currency} none={text.currencyInFile} value={currency()} onChange={setCurrency} />
            </Show>
          </div>
        </details>
        <ImportControls title={text.title} hasFiles={files().length > 0} progress={progress()} />
        <Show when={outcome()}>
          {(name) => (
            <Notice tone={["done", "previewed"].includes(name()) && !hasSkipped() ? "success" : "warning"}>
              {importText[name()]} {hasSkipped() && text.skipped}
            </Notice>
          )}
        </Show>
        <Index each={results()}>{(result) => <ImportResult result={result()} />}</Index>
      </div>
    </Card>
  );
}
