import { describe, expect, test } from "vitest";
import { ChunkReader, chunkBody, firstRequest, skipTo } from "../../web/model/import/chunks";
import { addCounts, importWarning, noCounts } from "../../web/model/import/counts";
import { isCompleteLine } from "../../web/model/import/last_line";
import { lineBytesMax, readLines } from "../../web/model/import/log_file";
import { advance, hashText, sourceNames, start } from "../../web/model/import/position";

const encode = (text: string) => new TextEncoder().encode(text);
const decode = (bytes: Uint8Array | null) => bytes && new TextDecoder().decode(bytes);
const serverAfter = (...lines: string[]) => ({ line: lines.length, hash: hashText(lines.map(encode).reduce(advance, start)) });
const reader = (text: string, chunkBytes?: number) => new ChunkReader(new Blob([text]), () => undefined, chunkBytes);

async function linesOf(...parts: BlobPart[]): Promise<(string | null)[]> {
  const lines = [];
  for await (const { bytes } of readLines(new Blob(parts))) lines.push(decode(bytes));
  return lines;
}

test("a source is named by the BLAKE3 hash of its first line", () => {
  expect(sourceNames(encode("abc"), false).slice(0, 2)).toEqual(["6437b3ac38465133", "6437b3ac38465133~2"]);
  expect(sourceNames(encode("abc"), true)[1]).toBe("6437b3ac38465133~all~2");
});

describe("a file", () => {
  test("may have any line ending and a byte order mark", async () =>
    expect(await linesOf("\ufeffa\r\nb\rc\n\nd")).toEqual(["a", "b", "c", "", "d"]));
  test("may have a line ending that spans two blocks, and a long line is truncated", async () =>
    expect((await linesOf("x".repeat((256 << 10) - 1), "\r\nb\n")).map((line) => line?.length)).toEqual([lineBytesMax, 1]));
  test("may be compressed with gzip", async () => {
    const compressed = await new Response(new Blob(["a\nb\n"]).stream().pipeThrough(new CompressionStream("gzip"))).blob();
    expect(await linesOf(compressed)).toEqual(["a", "b"]);
  });
  test("may be UTF-16 without a byte order mark", async () => expect(await linesOf("\0a\0b\0\n\0c")).toEqual(["ab", "c"]));
  test("may be a JSON array", async () =>
    expect(await linesOf('[{"a":"},\\""},{"b":\n[1,2]}]')).toEqual([' {"a":"},\\""}', '{"b": [1,2]} ']));
  test.each([
    ["BZh91", "compression"],
    ["PK\x03\x04", "archive"],
    ["x".repeat(257) + "ustar", "archive"],
  ])("is rejected by its first bytes", (head, problem) => expect(linesOf(head)).rejects.toMatchObject({ problem }));
  test("is identified by its first request", async () =>
    expect(decode(await firstRequest(new Blob(["#Version: 1.0\n#Fields: date\nfirst\nsecond\n"])))).toBe("first"));
});

test.each([
  ['a "b c" "d"', 'x "y" "z"', true],
  ['a "b c" "d', 'x "y" "z"', false],
  ['a "b c"', 'x "y" "z"', false],
  ['web | {"a":"}"}]', "", true],
  ['{"a":{"b":1}', '{"a":1}', false],
  ["a b", "#Fields: x y z", true],
])("%s after %s is complete: %s", (line, previous, expected) => expect(isCompleteLine(line, previous)).toBe(expected));

describe("a reader", () => {
  test.each([
    [["a", "b"], "complete"],
    [["a", "x"], "different"],
    [["a", "b", "c", "d"], "shorter"],
  ])("compares its file with the imported lines %j", async (lines, match) =>
    expect(await reader("a\nb\nc\n").skip(serverAfter(...lines))).toBe(match),
  );
  test("resends the header lines and the latest lines with each chunk", async () => {
    const chunks = reader("#Version\n#Fields: old\n#Fields: new\n" + `${"x".repeat(999)}\n`.repeat(300), 200_000);
    const [first, second] = [await chunks.next(), await chunks.next()];
    expect([first!.context.length, first!.lines.length + second!.lines.length, second!.after.lines]).toEqual([0, 303, first!.lines.length]);
    expect(second!.context.map(decode)).toEqual(["#Version", "#Fields: new", ...Array(65).fill("x".repeat(999))]);
    expect(await chunks.next()).toBeNull();
  });
});

test("a chunk continues at the server's position only if its lines match", async () => {
  const chunk = (await reader("a\nb\nc\n").next())!;
  const rest = skipTo(chunk, serverAfter("a", "b"))!;
  expect([rest.after.lines, rest.context.length, rest.lines.map(decode), decode(chunkBody(rest))]).toEqual([2, 2, ["c"], "a\nb\nc\n"]);
  expect([skipTo(chunk, serverAfter("a", "x")), skipTo(chunk, serverAfter("a", "b", "c", "d"))]).toEqual([null, null]);
});

test("an import warns if it has only other hosts or mostly unreadable lines", () => {
  const warning = (counts: object) => importWarning(addCounts(noCounts, { lines: 10, ...counts }));
  expect(warning({ dropped: { other_host: 4, not_a_pageview: 6 } })).toBe("other_hosts");
  expect(warning({ accepted: 2, dropped: { malformed: 8 } })).toBe("unparsed");
  expect(warning({ accepted: 3, dropped: { other_host: 1, malformed: 6 } })).toBeNull();
  expect(warning({ duplicates: 10 })).toBeNull();
});
