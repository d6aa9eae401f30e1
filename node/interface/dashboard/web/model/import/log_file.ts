// Reads a log file line by line. The file may be compressed with gzip and encoded as UTF-8 or UTF-16, and is never held in memory.

import { concatBytes } from "@noble/hashes/utils.js";
import { createReformatter, needsReformatting } from "./json";

export const lineBytesMax = 64 << 10;
/** The number of bytes that determine the format of a file. */
const headBytes = 256 << 10;
const compressionRatioMax = 1_000;
const ratioExemptBytes = 256 << 20;
const [lineFeed, carriageReturn] = [0x0a, 0x0d];

export type FileProblem = "compression" | "archive" | "unreadable";

/** A file that cannot be imported. */
export class FileError extends Error {
  constructor(readonly problem: FileProblem) {
    super(problem);
  }
}

export interface Line {
  /** The line without its ending, truncated to `lineBytesMax`. */
  bytes: Uint8Array;
  /** Only the last line of a file can lack an ending. */
  hasEnding: boolean;
}

type Blocks = AsyncGenerator<Uint8Array>;

/** Yields the lines of a file. `onRead` receives the number of the file's bytes that were read so far. */
export async function* readLines(file: Blob, onRead: (bytes: number) => void = () => undefined): AsyncGenerator<Line> {
  let pending: Uint8Array = new Uint8Array();
  let isAfterReturn = false;
  const append = (part: Uint8Array): Uint8Array =>
    pending.length === 0 ? part.subarray(0, lineBytesMax) : concatBytes(pending, part.subarray(0, lineBytesMax - pending.length));
  for await (const block of onePerLine(decode(decompress(file, onRead)))) {
    let from = 0;
    for (let at = 0; at < block.length; at++) {
      const byte = block[at];
      if (byte === lineFeed || byte === carriageReturn) {
        if (byte === carriageReturn || !isAfterReturn) yield { bytes: append(block.subarray(from, at)), hasEnding: true };
        pending = new Uint8Array();
        from = at + 1;
      }
      isAfterReturn = byte === carriageReturn;
    }
    pending = append(block.subarray(from));
  }
  if (pending.length > 0) yield { bytes: pending, hasEnding: false };
}

const startsWith = (bytes: Uint8Array, prefix: string, at = 0): boolean =>
  [...prefix].every((character, offset) => bytes[at + offset] === character.charCodeAt(0));

/** Yields the bytes of a file, which may be compressed with gzip. */
export async function* decompress(file: Blob, onRead: (bytes: number) => void): Blocks {
  let [read, produced] = [0, 0];
  let reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  try {
    const magic = new Uint8Array(await file.slice(0, 8).arrayBuffer());
    if (["BZh", "\xfd7zXZ", "\x28\xb5\x2f\xfd"].some((prefix) => startsWith(magic, prefix))) throw new FileError("compression");
    if (["PK\x03\x04", "7z\xbc\xaf"].some((prefix) => startsWith(magic, prefix))) throw new FileError("archive");
    // The file is read in small slices, because the decompressor expands each one at once.
    const raw = new ReadableStream<Uint8Array<ArrayBuffer>>({
      async pull(controller) {
        const block = new Uint8Array(await file.slice(read, read + headBytes).arrayBuffer());
        read += block.length;
        onRead(read);
        if (block.length > 0) controller.enqueue(block);
        else controller.close();
      },
    });
    reader = (startsWith(magic, "\x1f\x8b") ? raw.pipeThrough(new DecompressionStream("gzip")) : raw).getReader();
    for (let part = await reader.read(); !part.done; part = await reader.read()) {
      produced += part.value.length;
      if (produced > Math.max(ratioExemptBytes, read * compressionRatioMax)) throw new FileError("unreadable");
      yield part.value;
    }
  } catch (cause) {
    throw cause instanceof FileError ? cause : new FileError("unreadable");
  } finally {
    // Cancelling a stream that has failed repeats its error.
    await reader?.cancel().catch(() => undefined);
  }
}

/** Joins the first blocks, so that the first one is long enough to determine the format. */
async function* withHead(blocks: Blocks): Blocks {
  let head: Uint8Array | null = new Uint8Array();
  for await (const block of blocks) {
    if (head === null) {
      yield block;
      continue;
    }
    head = concatBytes(head, block);
    if (head.length < headBytes) continue;
    yield head;
    head = null;
  }
  if (head !== null) yield head;
}

/** Detects UTF-16 by its byte order mark or, without one, by the zero bytes of Latin letters. */
function detectUtf16(head: Uint8Array): string | null {
  const [a, b, c, d] = head;
  if (startsWith(head, "\xff\xfe") || (a && b === 0 && c && d === 0)) return "utf-16le";
  return startsWith(head, "\xfe\xff") || (a === 0 && b && c === 0 && d) ? "utf-16be" : null;
}

/** Yields UTF-8 without a byte order mark. */
async function* decode(blocks: Blocks): Blocks {
  const encoder = new TextEncoder();
  let decoder: TextDecoder | null | undefined;
  for await (let block of withHead(blocks)) {
    if (decoder === undefined) {
      if (startsWith(block, "ustar", 257)) throw new FileError("archive");
      const encoding = detectUtf16(block);
      decoder = encoding ? new TextDecoder(encoding) : null;
      if (startsWith(block, "\xef\xbb\xbf")) block = block.subarray(3);
    }
    yield decoder ? encoder.encode(decoder.decode(block, { stream: true })) : block;
  }
  if (decoder) yield encoder.encode(decoder.decode());
}

/** Puts each JSON object on its own line. Other input is unchanged. */
async function* onePerLine(blocks: Blocks): Blocks {
  let reformat: ((block: Uint8Array) => void) | null | undefined;
  for await (const block of blocks) {
    if (reformat === undefined) reformat = needsReformatting(new TextDecoder().decode(block)) ? createReformatter() : null;
    reformat?.(block);
    yield block;
  }
}
