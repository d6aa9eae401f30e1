// Imports files of events or orders, and the daily totals of Plausible and Google Analytics.

import { createSignal, Index, onCleanup } from "solid-js";
import { invalid } from "../../api/client";
import type { TotalsReceipt } from "../../api/generated";
import type { Site } from "../../api/types";
import { CurrencySelect } from "../../kit/currency";
import { Select } from "../../kit/fields";
import { Card, Notice } from "../../kit/layout";
import { checkSize, confirmLeaving, detectedNotation, FileField, fileError, NotationFields, upload } from "../../kit/upload";
import { formatShare } from "../../model/format";
import { uploadEvents } from "../../model/import/event_file";
import { FileError } from "../../model/import/log_file";
import { Retry } from "../../model/import/retry";
import { plainName } from "../../model/names";
import { createAttempt } from "../../view/attempt";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { type FileResult, hasSkippedLines, ImportResult } from "./import_result";
import { importText } from "./text/data";
import { importsText as text } from "./text/imports";

const kinds = (["events", "plausible", "ga4"] as const).map((value) => ({ value, label: text.kinds[value] }));
const totalsMebibytesMax = 64;

export function ImportFiles(props: { site: Site; onEnd: () => void }) {
  const client = useClient();
  const { attempt, isRunning, ErrorMessage } = createAttempt();
  const [kind, setKind] = createSignal<(typeof kinds)[number]["value"]>("events");
  const [files, setFiles] = createSignal<File[]>([]);
  const [notation, setNotation] = createSignal(detectedNotation);
  const [currency, setCurrency] = createSignal("");
  const [results, setResults] = createSignal<FileResult[]>([]);
  const [outcome, setOutcome] = createSignal<"done" | "previewed" | "stopped" | "previewStopped" | null>(null);
  const [isRetrying, setRetrying] = createSignal(false);
  let controller = new AbortController();
  onCleanup(() => controller.abort());
  confirmLeaving(isRunning, importText.leave);
  const progress = (): number =>
    results().reduce((sum, { bytes }) => sum + bytes, 0) / (files().reduce((sum, { size }) => sum + size, 0) || 1);

  const importFile = async (file: File, isDryRun: boolean): Promise<void> => {
    const { signal } = controller;
    const retry = new Retry({ signal, onRetrying: setRetrying });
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

  const start = async (isDryRun: boolean): Promise<void> => {
    controller = new AbortController();
    setResults([]);
    setOutcome(null);
    for (const file of files()) {
      try {
        await importFile(file, isDryRun);
      } catch (error) {
        if (controller.signal.aborted) return void setOutcome(isDryRun ? "previewStopped" : "stopped");
        throw error instanceof FileError ? invalid(importText.problems[error.problem](plainName(file.name))) : fileError(file, error);
      }
    }
    setOutcome(isDryRun ? "previewed" : "done");
  };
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
        <ErrorMessage />
        <div class="actions">
          <button
            type="button"
            class="primary"
            disabled={files().length === 0}
            aria-busy={isRunning()}
            onClick={() => void attempt(() => start(false).finally(props.onEnd))}
          >
            {importText.start}
          </button>
          <button
            type="button"
            disabled={files().length === 0}
            onClick={() => (isRunning() ? controller.abort() : void attempt(() => start(true)))}
          >
            {isRunning() ? importText.stop : importText.preview}
          </button>
        </div>
        <Show when={isRunning()}>
          <div>
            <progress aria-label={text.title} value={progress()} />
            <p class="control-hint">{isRetrying() ? importText.retrying : importText.running(formatShare(progress(), 1))}</p>
          </div>
        </Show>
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
