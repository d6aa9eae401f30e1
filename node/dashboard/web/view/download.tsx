// Files for spreadsheets: the whole of a list, and the events behind all lists.

import type { JSX } from "solid-js";
import type { Query } from "../api/types";
import { beside, fileName, whole } from "../model/csv";
import { text } from "../text";
import { createAttempt } from "./attempt";
import { Progress } from "./progress";
import { createSlow } from "./report";
import { useClient } from "./session";

export function Download(props: { queries: () => { all: Query | null; sales?: Query | null; goal: Query | null }; label: string }) {
  const client = useClient();
  const table = (query: Query): Promise<string> => whole(query, (page) => client.csv(page));
  const download = async (): Promise<void> => {
    const { all, sales, goal } = props.queries();
    if (!all) return;
    const [ofAll, ofSales, ofGoal] = await Promise.all([table(all), sales && table(sales), goal && table(goal)]);
    const withSales = ofSales ? beside(ofAll, ofSales) : ofAll;
    save(fileName(all), ofGoal ? beside(withSales, ofGoal, "goal_") : withSales);
  };
  return (
    <Button title={text.panels.download(props.label)} download={download}>
      CSV
      <span class="visually-hidden">: {props.label}</span>
    </Button>
  );
}

export function DownloadEvents(props: { of: Pick<Query, "site_id" | "date_range"> }) {
  const client = useClient();
  const download = async (): Promise<void> =>
    save(fileName(props.of, "events"), await client.events(props.of.site_id, props.of.date_range));
  return (
    <Button title={text.report.eventsHint} download={download}>
      {text.report.events}
    </Button>
  );
}

function Button(props: { title: string; download: () => Promise<void>; children: JSX.Element }) {
  const { attempt, isRunning, Refusal } = createAttempt();
  const isSlow = createSlow(isRunning);
  return (
    <div class="download">
      <button type="button" class="quiet" title={props.title} onClick={() => void attempt(props.download)}>
        {props.children}
      </button>
      <Progress isSlow={isSlow()} />
      <Refusal />
    </div>
  );
}

function save(name: string, table: BlobPart): void {
  // Excel takes a file without the mark for one in the letters of its country.
  const file = new Blob(["\ufeff", table], { type: "text/csv" });
  const link = document.createElement("a");
  link.href = URL.createObjectURL(file);
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}
