// CSV downloads of a full list and of the raw events.

import type { JSX } from "solid-js";
import type { Query } from "../api/types";
import { fetchAllRows, fileName, joinTables } from "../model/csv";
import { text } from "../text";
import { createAttempt } from "./attempt";
import { Progress } from "./progress";
import { createSlow } from "./report";
import { useClient } from "./session";

/** The metrics of these scopes have unique names, so their columns need no prefix. */
const unprefixedScopes = ["sales", "purchases", "orders", "items", "users", "buyers", "conversion"];

/** Downloads the joined rows of one query for each scope. The first query determines the rows. */
export function Download(props: { queries: () => [scope: string, query: Query | null][]; label: string }) {
  const client = useClient();
  const table = (query: Query): Promise<string> => fetchAllRows(query, (page) => client.csv(page));
  const download = async (): Promise<void> => {
    const parts = props
      .queries()
      .flatMap(([scope, query]) => (query ? [{ query, prefix: unprefixedScopes.includes(scope) ? "" : scope + "_" }] : []));
    if (!parts[0]) return;
    const tables = await Promise.all(parts.map(({ query }) => table(query)));
    saveCsv(
      fileName(parts[0].query),
      tables.reduce((joined, next, at) => joinTables(joined, next, parts[at]?.prefix)),
    );
  };
  return (
    <DownloadButton title={text.panels.download(props.label)} download={download}>
      CSV
      <span class="visually-hidden">: {props.label}</span>
    </DownloadButton>
  );
}

export function DownloadEvents(props: { query: Pick<Query, "site_id" | "date_range"> }) {
  const client = useClient();
  const download = async (): Promise<void> =>
    saveCsv(fileName(props.query, "events"), await client.events(props.query.site_id, props.query.date_range));
  return (
    <DownloadButton title={text.report.eventsHint} download={download}>
      {text.report.events}
    </DownloadButton>
  );
}

export function DownloadButton(props: { title: string; download: () => Promise<void>; children: JSX.Element }) {
  const { attempt, isRunning, ErrorMessage } = createAttempt();
  const isSlow = createSlow(isRunning);
  return (
    <div class="download">
      <button type="button" class="quiet" title={props.title} onClick={() => void attempt(props.download)}>
        {props.children}
      </button>
      <Progress isSlow={isSlow()} />
      <ErrorMessage />
    </div>
  );
}

/** Without a byte order mark, Excel assumes the local code page instead of UTF-8. */
export const saveCsv = (name: string, table: BlobPart): void => saveFile(name, new Blob(["\ufeff", table], { type: "text/csv" }));

export function saveFile(name: string, file: Blob): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(file);
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}
