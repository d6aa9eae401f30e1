// Imports access logs from the user's computer.

import { createSignal, For } from "solid-js";
import { invalid } from "../../api/client";
import type { Site } from "../../api/types";
import { Field, Toggle } from "../../kit/fields";
import { Card, Name, Notice } from "../../kit/layout";
import { FileField, upload } from "../../kit/upload";
import { formatValue } from "../../model/format";
import { addCounts, byCount, type ImportCounts, importWarning, noCounts } from "../../model/import/counts";
import { ConflictingImport, type ImportJob, importLog } from "../../model/import/importer";
import { FileError } from "../../model/import/log_file";
import { plainName } from "../../model/names";
import { Show } from "../../view/conditional";
import { Prose } from "../../view/prose";
import { useClient } from "../../view/session";
import { explain } from "../reasons";
import { recordsText } from "../records/text";
import { createImportControls, type ImportRun } from "./import_run";
import { importText as text } from "./text/data";

const hostsShownMax = 10;

type Phase = "running" | "done" | "stopped";

export function Import(props: { site: Site; onEnd: () => void }) {
  const client = useClient();
  const [files, setFiles] = createSignal<File[]>([]);
  const [format, setFormat] = createSignal("");
  const [hasAllHosts, setAllHosts] = createSignal(false);
  const [run, setRun] = createSignal<{ isDryRun: boolean; phase: Phase } | null>(null);
  const [progress, setProgress] = createSignal(0);
  const [counts, setCounts] = createSignal(noCounts);

  const importAll = async ({ isDryRun, signal, onRetrying }: ImportRun): Promise<void> => {
    const all = files();
    const totalBytes = all.reduce((sum, file) => sum + file.size, 0) || 1;
    let doneBytes = 0;
    const job: ImportJob = {
      site: props.site.domain,
      format: format().trim(),
      hasAllHosts: hasAllHosts(),
      isDryRun,
      signal,
      post: async (path, body) =>
        body instanceof Uint8Array ? upload(client, path, body as BodyInit, { signal }) : client.request("POST", path, { body, signal }),
      onRead: (bytes) => {
        // Skipping the imported lines sends no request, so reading must also stop.
        signal.throwIfAborted();
        setProgress((doneBytes + bytes) / totalBytes);
      },
      onCounts: (more) => setCounts((counts) => addCounts(counts, more)),
      onRetrying,
    };
    setCounts(noCounts);
    setProgress(0);
    setRun({ isDryRun, phase: "running" });
    for (const file of all) {
      try {
        await importLog(file, job);
      } catch (error) {
        setRun(counts().lines > 0 || signal.aborted ? { isDryRun, phase: "stopped" } : null);
        if (signal.aborted) return;
        if (error instanceof FileError) throw invalid(text.problems[error.problem](plainName(file.name)));
        throw error instanceof ConflictingImport ? invalid(text.conflict) : error;
      }
      doneBytes += file.size;
    }
    setRun({ isDryRun, phase: "done" });
  };
  const { isRunning, ImportControls } = createImportControls(importAll, props.onEnd);

  return (
    <Card title={text.title} hint={text.hint}>
      <div class="fields">
        <FileField label={text.files} hint={text.filesHint} multiple disabled={isRunning()} onChange={setFiles} />
        <details>
          <summary>{recordsText.moreOptions}</summary>
          <div class="fields">
            <Toggle label={text.allHosts} hint={text.allHostsHint} checked={hasAllHosts()} onChange={setAllHosts} />
            <Field
              label={text.format}
              hint={<Prose text={text.formatHint} />}
              value={format()}
              onInput={setFormat}
              spellcheck={false}
              autocomplete="off"
              autocapitalize="none"
            />
          </div>
        </details>
        <ImportControls title={text.title} hasFiles={files().length > 0} progress={progress()} />
      </div>
      <Show when={run()}>
        {(run) => (
          <div class="fields" data-testid="import-result">
            <Show when={run().phase !== "running"}>
              <Outcome {...run()} counts={counts()} />
            </Show>
            <Show when={counts().lines > 0}>
              <Counts counts={counts()} isDryRun={run().isDryRun} />
            </Show>
          </div>
        )}
      </Show>
    </Card>
  );
}

function Outcome(props: { phase: Phase; isDryRun: boolean; counts: ImportCounts }) {
  const warning = (): string | null => {
    if (props.phase === "stopped") return props.isDryRun ? text.previewStopped : text.stopped;
    const name = props.counts.lines === 0 ? "empty" : importWarning(props.counts);
    return name && text.warnings[name];
  };
  return <Notice tone={warning() ? "warning" : "success"}>{warning() ?? (props.isDryRun ? text.previewed : text.done)}</Notice>;
}

function Counts(props: { counts: ImportCounts; isDryRun: boolean }) {
  const rows = (): [string, number][] => {
    const { lines, accepted, duplicates, unfinished, unreported, dropped, other_hosts } = props.counts;
    const optional: [string, number][] = [
      [text.duplicates, duplicates],
      [text.unfinished, unfinished],
      [text.unreported, unreported],
      ...byCount(dropped).map(([reason, count]): [string, number] => [text.skipped(explain(reason).title), count]),
      ...byCount(other_hosts)
        .slice(0, hostsShownMax)
        .map(([host, count]): [string, number] => [text.otherHost(plainName(host)), count]),
    ];
    return [
      [text.lines, lines],
      [props.isDryRun ? text.wouldAccept : text.accepted, accepted],
      ...optional.filter(([, count]) => count > 0),
    ];
  };
  return (
    <>
      <table class="data-table">
        <tbody>
          <For each={rows()}>
            {([label, count]) => (
              <tr>
                <th scope="row">{label}</th>
                <td class="number">{formatValue(count)}</td>
              </tr>
            )}
          </For>
        </tbody>
      </table>
      <Show when={props.counts.form}>{(form) => <p class="control-hint">{text.detected(form())}</p>}</Show>
      <Show when={props.counts.first_unread}>
        {(first) => (
          <p class="control-hint">
            {text.firstUnread(formatValue(first().line))}{" "}
            <code>
              <Name>{first().text}</Name>
            </code>{" "}
            <span lang="en">{first().lack}</span>
          </p>
        )}
      </Show>
    </>
  );
}
