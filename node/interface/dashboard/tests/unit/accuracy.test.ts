import { expect, test } from "vitest";
import { type Accuracy, isApproximate } from "../../web/model/accuracy";

test.each<[string, Accuracy, boolean]>([
  ["an exact report with a hint", { is_exact: true, notes: ["hint"] }, false],
  ["an inexact report", { is_exact: false }, true],
  ["an analysis", { unlisted_events: 0 }, false],
  ["an analysis with folded values", { unlisted_events: 0, notes: ["folded"] }, true],
])("the footnote about approximate numbers for %s", (_, meta, isShown) => expect(isApproximate(meta)).toBe(isShown));
