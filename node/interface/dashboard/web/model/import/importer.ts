// Imports one log into a site. It resumes where the last import stopped, and continues after temporary failures.

import type { ImportChunkReceipt, ImportPositionDocument } from "../../api/generated";
import { type Chunk, ChunkReader, chunkBody, firstRequest, skipTo } from "./chunks";
import type { ImportCounts } from "./counts";
import { hashText, sourceNames } from "./position";
import { Retry, statusOf } from "./retry";

export interface ImportJob {
  site: string;
  /** A custom line format, or an empty string to detect it. */
  format: string;
  hasAllHosts: boolean;
  isDryRun: boolean;
  signal: AbortSignal;
  /** Posts JSON or bytes. It must fail with an error that has a `status`. */
  post: <Result>(path: string, body: object | Uint8Array<ArrayBuffer>) => Promise<Result>;
  /** Receives the number of the file's bytes that were read so far. */
  onRead: (bytes: number) => void;
  /** Receives counts to add to the total. */
  onCounts: (counts: Partial<ImportCounts>) => void;
  onRetrying: (isRetrying: boolean) => void;
}

/** Another import has continued the same log, or too many logs have the same first line. */
export class ConflictingImport extends Error {}

export async function importLog(file: Blob, job: ImportJob): Promise<void> {
  const first = await firstRequest(file);
  if (!first) return;
  for (const source of sourceNames(first, job.hasAllHosts)) {
    const reader = new ChunkReader(file, job.onRead);
    try {
      if (await new LogImport(job, source, file instanceof File ? file.name : "").run(reader)) return;
    } finally {
      await reader.close();
    }
  }
  throw new ConflictingImport();
}

class LogImport {
  private readonly retry: Retry;

  constructor(
    private readonly job: ImportJob,
    private readonly source: string,
    private readonly name: string,
  ) {
    this.retry = new Retry(job);
  }

  /** Returns `false` if the source name belongs to a different log. */
  async run(reader: ChunkReader): Promise<boolean> {
    const { job } = this;
    const server = await this.position();
    this.retry.recordProgress();
    const match = await reader.skip(server);
    if (match === "different") return false;
    job.onCounts({ lines: reader.position.lines, duplicates: reader.position.lines });
    if (match === "shorter") return true;
    for (let chunk = await reader.next(); chunk; chunk = await reader.next()) await this.send(chunk);
    if (reader.isUnfinished) job.onCounts({ unfinished: 1 });
    if (reader.position.lines > server.line && !job.isDryRun) await this.call("/api/v1/imports/finish");
    return true;
  }

  /** Imports a chunk. After a temporary failure, it continues at the position that the server has reached. */
  private async send(whole: Chunk): Promise<void> {
    let [chunk, isInterrupted] = [whole, false];
    while (chunk.lines.length > 0) {
      let conflict: unknown = null;
      try {
        const receipt = await this.job.post<ImportChunkReceipt>(this.chunkPath(chunk), chunkBody(chunk));
        this.retry.recordProgress();
        this.job.onCounts({ ...receipt, lines: chunk.lines.length });
        return;
      } catch (error) {
        // The lines of an earlier attempt can advance the position at any time.
        if (isInterrupted && statusOf(error) === 409) conflict = error;
        else await this.retry.wait(error);
      }
      if (this.job.isDryRun) continue;
      isInterrupted = true;
      const rest = skipTo(chunk, await this.position());
      if (!rest) throw new ConflictingImport();
      const lines = chunk.lines.length - rest.lines.length;
      if (lines === 0 && conflict) throw conflict;
      if (lines > 0) this.retry.recordProgress();
      this.job.onCounts({ lines, unreported: lines });
      chunk = rest;
    }
  }

  private chunkPath({ after, context }: Chunk): string {
    const { site, format, hasAllHosts, isDryRun } = this.job;
    const parameters = {
      site,
      source: this.source,
      after_line: String(after.lines),
      after_hash: hashText(after),
      recalled_lines: String(context.length),
      all_hosts: String(hasAllHosts),
      dry_run: String(isDryRun),
      ...(this.name && { name: this.name }),
      ...(format && { format }),
    };
    return "/api/v1/imports/lines?" + new URLSearchParams(parameters);
  }

  private position(): Promise<ImportPositionDocument> {
    return this.call("/api/v1/imports");
  }

  /** Calls an idempotent route, retrying after temporary failures. */
  private call<Result>(path: string): Promise<Result> {
    return this.retry.repeat(() => this.job.post<Result>(path, { site: this.job.site, source: this.source }));
  }
}
