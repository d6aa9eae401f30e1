// The position of an import in its file. It must equal that of the command line, so that a file counts once whichever imports it.

import { blake3 } from "@noble/hashes/blake3.js";
import { bytesToHex } from "@noble/hashes/utils.js";

/** A position after a line. Its hash is `blake3(previous hash ‖ line)`. */
export interface Position {
  lines: number;
  hash: Uint8Array;
}

export const start: Position = { lines: 0, hash: new Uint8Array(32) };

/** Returns the position after one more line, which is given without its ending. */
export const advance = ({ lines, hash }: Position, line: Uint8Array): Position => ({
  lines: lines + 1,
  hash: blake3.create().update(hash).update(line).digest(),
});

export const hashText = (position: Position): string => bytesToHex(position.hash);

/** The maximum number of different logs that have the same first line. */
const sameFirstLineMax = 20;

/** Returns the names under which the server may know a log, in the order in which to try them. */
export function sourceNames(firstLine: Uint8Array, hasAllHosts: boolean): string[] {
  // An import of all hosts needs its own name, because the lines of other hosts were skipped before.
  const name = bytesToHex(blake3(firstLine)).slice(0, 16) + (hasAllHosts ? "~all" : "");
  return Array.from({ length: sameFirstLineMax }, (_, at) => (at === 0 ? name : `${name}~${at + 1}`));
}
