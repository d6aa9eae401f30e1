// Uploads a file of events in chunks. The node parses them, and each response names the offset of the next chunk.

import { concatBytes } from "@noble/hashes/utils.js";
import type { EventChunkReceipt, LineProblemDocument } from "../../api/generated";
import { addRecords } from "./counts";
import { decompress } from "./log_file";

const chunkBytesMax = 4 << 20;
const problemsMax = 50;

export interface EventUpload {
  post: (body: Uint8Array, position: { cursor: string; last: boolean }) => Promise<EventChunkReceipt>;
  /** Receives the number of the file's bytes that the node has processed, and the sum of its receipts. */
  onProgress: (bytes: number, total: EventChunkReceipt) => void;
}

export async function uploadEvents(file: Blob, upload: EventUpload, chunkBytes = chunkBytesMax): Promise<void> {
  const reader = new RangeReader(file);
  let next: EventChunkReceipt["next"] = { offset: 0, cursor: "" };
  let total: EventChunkReceipt | undefined;
  try {
    while (next) {
      // The extra byte shows whether the file continues.
      const bytes = await reader.read(next.offset, chunkBytes + 1);
      const receipt: EventChunkReceipt = await upload.post(bytes.subarray(0, chunkBytes), {
        cursor: next.cursor,
        last: bytes.length <= chunkBytes,
      });
      total = total ? addReceipts(total, receipt) : receipt;
      upload.onProgress(reader.fileBytes, total);
      next = receipt.next;
    }
  } finally {
    await reader.close();
  }
}

/** A line that is read twice reports its problem twice. */
const distinct = (problems: LineProblemDocument[]): LineProblemDocument[] =>
  [...new Map(problems.map((problem) => [`${problem.line} ${problem.cause}`, problem])).values()].slice(0, problemsMax);

const addReceipts = (a: EventChunkReceipt, b: EventChunkReceipt): EventChunkReceipt => ({
  ...b,
  accepted: a.accepted + b.accepted,
  duplicates: a.duplicates + b.duplicates,
  dropped: addRecords(a.dropped, b.dropped),
  errors: distinct([...a.errors, ...b.errors]),
  warnings: distinct([...a.warnings, ...b.warnings]),
  ignored_columns: [...new Set([...a.ignored_columns, ...b.ignored_columns])],
});

/** Reads ranges of a file's decompressed bytes. It keeps only the last range, and starts over to read an earlier one. */
class RangeReader {
  fileBytes = 0;
  private source: AsyncGenerator<Uint8Array> | undefined;
  private blocks: Uint8Array[] = [];
  /** The offsets at which `blocks` start and end. */
  private start = 0;
  private end = 0;

  constructor(private readonly file: Blob) {}

  async read(offset: number, length: number): Promise<Uint8Array> {
    if (!this.source || offset < this.start) {
      await this.close();
      this.source = decompress(this.file, (bytes) => {
        this.fileBytes = bytes;
      });
      [this.blocks, this.start, this.end] = [[], 0, 0];
    }
    while (this.end < offset + length) {
      const block = await this.source.next();
      if (block.done) break;
      this.blocks.push(block.value);
      this.end += block.value.length;
      while (this.blocks[0] && this.start + this.blocks[0].length <= offset) this.start += this.blocks.shift()!.length;
    }
    return concatBytes(...this.blocks).subarray(offset - this.start, offset - this.start + length);
  }

  async close(): Promise<void> {
    await this.source?.return(undefined);
  }
}
