// Scans JSON logs as bytes, without parsing a whole file.

const [quote, backslash, comma, space, lineFeed, carriageReturn] = [0x22, 0x5c, 0x2c, 0x20, 0x0a, 0x0d];
const [openBrace, closeBrace, openBracket, closeBracket] = [0x7b, 0x7d, 0x5b, 0x5d];

/** Returns the length of the JSON object at the start of `text`, or `null` if it is incomplete or invalid. */
export function objectLength(text: string): number | null {
  let depth = 0;
  for (const { 0: token, index } of text.matchAll(/"(?:[^"\\]|\\.)*"?|[{}]/gs)) {
    if (token === "{") depth++;
    if (token !== "}" || --depth > 0) continue;
    try {
      JSON.parse(text.slice(0, index + 1));
      return index + 1;
    } catch {
      return null;
    }
  }
  return null;
}

/** Returns whether the first object of a file spans several lines or shares its line with another object. */
export function needsReformatting(head: string): boolean {
  const text = head.replace(/^\s*\[?\s*/, "");
  const length = text.startsWith("{") ? objectLength(text) : null;
  return length !== null && (text.slice(0, length).includes("\n") || /^[^\n]*\{/.test(text.slice(length)));
}

/** Returns a function that puts line breaks between objects and replaces those within objects. It changes each block in place. */
export function createReformatter(): (block: Uint8Array) => void {
  let depth = 0;
  /** 1 inside a top-level array of objects, and 0 otherwise. */
  let listDepth = 0;
  let isInString = false;
  let isEscaped = false;
  const translate = (byte: number): number => {
    if (isInString) {
      isInString = byte !== quote || isEscaped;
      isEscaped = byte === backslash && !isEscaped;
    } else if (byte === quote) {
      isInString = true;
    } else if (byte === openBracket && depth === 0) {
      [depth, listDepth] = [1, 1];
      return space;
    } else if (byte === openBrace || byte === openBracket) {
      depth++;
    } else if (byte === closeBrace || byte === closeBracket) {
      depth = Math.max(0, depth - 1);
      if (depth >= listDepth) return byte;
      listDepth = 0;
      return space;
    } else if (byte === comma && depth === listDepth) {
      return lineFeed;
    } else if ((byte === lineFeed || byte === carriageReturn) && depth > 0) {
      return space;
    }
    return byte;
  };
  return (block) => {
    for (let at = 0; at < block.length; at++) block[at] = translate(block[at]!);
  };
}
