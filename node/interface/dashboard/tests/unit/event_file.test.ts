import { expect, test } from "vitest";
import { type EventUpload, uploadEvents } from "../../web/model/import/event_file";

const content = Array.from({ length: 100_000 }, (_, line) => String(line).padStart(9, "0") + "\n").join("");
const errors = [{ line: 7, cause: "the time is missing" }];
const chunkBytes = 400_000;

test.each([false, true])("each chunk starts at the requested offset, even an earlier one (gzip: %s)", async (isCompressed) => {
  const plain = new Blob([content]);
  const file = isCompressed ? await new Response(plain.stream().pipeThrough(new CompressionStream("gzip"))).blob() : plain;
  const offsets = [0, 399_990, 799_980, 10, 400_005, 600_000];
  const lastFlags: boolean[] = [];
  let progress: unknown;
  const upload: EventUpload = {
    async post(body, { cursor, last }) {
      const at = Number(cursor);
      expect(new TextDecoder().decode(body) === content.slice(offsets[at], offsets[at]! + chunkBytes)).toBe(true);
      lastFlags.push(last);
      const offset = offsets[at + 1];
      const next = offset === undefined ? null : { offset, cursor: String(at + 1) };
      return {
        import: "1",
        format: "csv",
        next,
        accepted: 2,
        duplicates: 0,
        dropped: { bot: 1 },
        errors,
        warnings: [],
        ignored_columns: ["tax"],
      };
    },
    onProgress(bytes, total) {
      progress = { bytes, ...total };
    },
  };
  await uploadEvents(file, upload, chunkBytes);
  expect(lastFlags).toEqual([false, false, true, false, false, true]);
  expect(progress).toMatchObject({ bytes: file.size, accepted: 12, dropped: { bot: 6 }, errors, ignored_columns: ["tax"] });
});
