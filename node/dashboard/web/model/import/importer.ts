// Imports one log into a site. It resumes where the last import stopped, and continues after temporary failures.

import type { ImportChunkReceipt, ImportPositionDocument } from "../../api/generated";
import { type Chunk, ChunkReader, chunkBody, firstRequest, skipTo } from "./chunks";
import type { ImportCounts } from "./counts";
import { hashText, sourceNames } from "./position";

/** How long an import retries without making progress. This covers a restart of the server. */
const retryMsMax = 120_000;
const retryPauseMs = 1_000;
/** The statuses of a busy or unavailable server. The status 0 means that there was no response. */
const temporaryStatuses = [0, 408, 429, 502, 503, 504];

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

const statusOf = (error: unknown): number => (error as { status?: number }).status ?? -1;

export async function importLog(file: Blob, job: ImportJob): Promise<void> {
  const first = await firstRequest(file);
  if (!first) return;
  for (const source of sourceNames(first, job.hasAllHosts)) {
    const reader = new ChunkReader(file, job.onRead);
    try {
      if (await new LogImport(job, source).run(reader)) return;
    } finally {
      await reader.close();
    }
  }
  throw new ConflictingImport();
}

class LogImport {
  /** The time of the first failure since the import last made progress. */
  private failingSince: number | null = null;

  constructor(
    private readonly job: ImportJob,
    private readonly source: string,
  ) {}

  /** Returns `false` if the source name belongs to a different log. */
  async run(reader: ChunkReader): Promise<boolean> {
    const { job } = this;
    const server = await this.position();
    this.recordProgress();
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
        this.recordProgress();
        this.job.onCounts({ ...receipt, lines: chunk.lines.length });
        return;
      } catch (error) {
        // The lines of an earlier attempt can advance the position at any time.
        if (isInterrupted && statusOf(error) === 409) conflict = error;
        else await this.waitToRetry(error);
      }
      if (this.job.isDryRun) continue;
      isInterrupted = true;
      const rest = skipTo(chunk, await this.position());
      if (!rest) throw new ConflictingImport();
      const lines = chunk.lines.length - rest.lines.length;
      if (lines === 0 && conflict) throw conflict;
      if (lines > 0) this.recordProgress();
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
      ...(format && { format }),
    };
    return "/api/v1/imports/lines?" + new URLSearchParams(parameters);
  }

  private position(): Promise<ImportPositionDocument> {
    return this.call("/api/v1/imports");
  }

  /** Calls an idempotent route, retrying after temporary failures. */
  private async call<Result>(path: string): Promise<Result> {
    for (;;) {
      try {
        return await this.job.post<Result>(path, { site: this.job.site, source: this.source });
      } catch (error) {
        await this.waitToRetry(error);
      }
    }
  }

  private recordProgress(): void {
    this.failingSince = null;
    this.job.onRetrying(false);
  }

  /** Throws the error if it is permanent or has lasted too long. */
  private async waitToRetry(error: unknown): Promise<void> {
    this.job.signal.throwIfAborted();
    this.failingSince ??= Date.now();
    if (!temporaryStatuses.includes(statusOf(error)) || Date.now() - this.failingSince >= retryMsMax) throw error;
    this.job.onRetrying(true);
    await new Promise((resolve) => setTimeout(resolve, retryPauseMs));
  }
}
