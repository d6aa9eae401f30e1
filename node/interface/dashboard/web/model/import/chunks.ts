// Splits a log into chunks of complete lines, and skips the lines that the server already has.

import type { ImportPositionDocument } from "../../api/generated";
import { isCompleteLine } from "./last_line";
import { type Line, readLines } from "./log_file";
import { advance, hashText, type Position, start } from "./position";

const defaultChunkBytes = 2 << 20;
/** The number of bytes to resend with each chunk, which covers the last few seconds of a log. */
const recentBytes = 64 << 10;
/** The maximum number of header lines before a log's first request. */
const headerLinesMax = 16;

const decoder = new TextDecoder();

/** Lines to send to the server. */
export interface Chunk {
  /** The position that the new lines follow. */
  after: Position;
  /** Earlier lines that are resent first, to restore the state of the server's parser. */
  context: Uint8Array[];
  lines: Uint8Array[];
}

export function chunkBody({ context, lines }: Chunk): Uint8Array<ArrayBuffer> {
  const all = [...context, ...lines];
  const body = new Uint8Array(all.reduce((bytes, line) => bytes + line.length + 1, 0)).fill(0x0a);
  let at = 0;
  for (const line of all) {
    body.set(line, at);
    at += line.length + 1;
  }
  return body;
}

/** Turns the lines up to the server's position into context. Returns `null` if that position is not in the chunk. */
export function skipTo(chunk: Chunk, server: ImportPositionDocument): Chunk | null {
  const skipped = chunk.lines.slice(0, Math.max(0, server.line - chunk.after.lines));
  const after = skipped.reduce(advance, chunk.after);
  if (after.lines !== server.line || hashText(after) !== server.hash) return null;
  return { after, context: [...chunk.context, ...skipped], lines: chunk.lines.slice(skipped.length) };
}

/** Returns the first request line, which identifies the log. The header lines before it are the same every day. */
export async function firstRequest(file: Blob): Promise<Uint8Array | null> {
  let [first, count]: [Uint8Array | null, number] = [null, 0];
  for await (const { bytes } of readLines(file)) {
    first = bytes;
    if (++count === headerLinesMax || !/^(#|"time_micros"|\s*\[\s*$)/.test(decoder.decode(bytes))) break;
  }
  return first;
}

/** How a log compares with the lines that the server has already imported. */
export type PrefixMatch = "complete" | "shorter" | "different";

export class ChunkReader {
  position = start;
  /** Whether the last line was still being written. */
  isUnfinished = false;
  private readonly lines: AsyncGenerator<Line>;
  private readonly recent = new RecentLines();

  constructor(
    file: Blob,
    onRead: (bytes: number) => void,
    private readonly chunkBytes = defaultChunkBytes,
  ) {
    this.lines = readLines(file, onRead);
  }

  /** Skips the lines that the server already has. */
  async skip(server: ImportPositionDocument): Promise<PrefixMatch> {
    while (this.position.lines < server.line) {
      const line = await this.lines.next();
      if (line.done) return "shorter";
      this.take(line.value.bytes);
    }
    return hashText(this.position) === server.hash ? "complete" : "different";
  }

  /** Returns the next chunk, or `null` at the end. */
  async next(): Promise<Chunk | null> {
    const chunk: Chunk = { after: this.position, context: this.recent.all(), lines: [] };
    for (let size = 0; size < this.chunkBytes; ) {
      const line = await this.lines.next();
      if (line.done) break;
      const { bytes, hasEnding } = line.value;
      if (!hasEnding && !isCompleteLine(decoder.decode(bytes), decoder.decode(chunk.lines.at(-1) ?? chunk.context.at(-1)))) {
        this.isUnfinished = true;
        break;
      }
      this.take(bytes);
      chunk.lines.push(bytes);
      size += bytes.length + 1;
    }
    return chunk.lines.length > 0 ? chunk : null;
  }

  async close(): Promise<void> {
    await this.lines.return(undefined);
  }

  private take(line: Uint8Array): void {
    this.position = advance(this.position, line);
    this.recent.push(line);
  }
}

/** The most recent lines, and the header lines that name the columns. */
class RecentLines {
  private last: Uint8Array[] = [];
  private bytes = 0;
  /** The log's first line and its latest `#Fields` line, once they are no longer in `last`. */
  private head: Uint8Array | undefined;
  private fields: Uint8Array | undefined;

  push(line: Uint8Array): void {
    this.last.push(line);
    this.bytes += line.length + 1;
    if (this.bytes >= 4 * recentBytes) this.shorten();
  }

  all(): Uint8Array[] {
    this.shorten();
    return [this.head, this.fields, ...this.last].filter((line) => line !== undefined);
  }

  private shorten(): void {
    let count = 0;
    for (; this.bytes > recentBytes; count++) {
      const line = this.last[count]!;
      this.bytes -= line.length + 1;
      this.head ??= line;
      if (line[0] === 0x23 && decoder.decode(line).startsWith("#Fields:")) this.fields = line;
    }
    this.last = this.last.slice(count);
  }
}
