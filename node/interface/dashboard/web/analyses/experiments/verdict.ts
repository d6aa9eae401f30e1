// The outcome of an A/B test in words.

import type { ExperimentVariant } from "../../api/generated";
import { locale } from "../../model/format";
import { text } from "../../text";
import { inSentence } from "../format";
import { experimentsText } from "./text";

export function outcomeOf({ difference, is_significant }: ExperimentVariant): keyof typeof experimentsText.outcomes {
  if (!difference) return "control";
  if (!is_significant) return "unclear";
  return difference.value > 0 ? "better" : "worse";
}

/** Returns a headline and its explanation. Variants are tested only against the control, so they are not ranked among each other. */
export function verdictOf([control, ...others]: ExperimentVariant[]): [string, string] {
  if (!control || others.length === 0) return [experimentsText.single, ""];
  const better = others.filter((variant) => outcomeOf(variant) === "better");
  if (better.length > 0) return win(better, [control]);
  return others.every((variant) => outcomeOf(variant) === "worse")
    ? win([control], others)
    : [experimentsText.open, experimentsText.openHint];
}

function win(winners: ExperimentVariant[], losers: ExperimentVariant[]): [string, string] {
  const names = (variants: ExperimentVariant[]) =>
    new Intl.ListFormat(locale).format(variants.map(({ label }) => text.filter.quoted(inSentence(label))));
  return [experimentsText.wins(names(winners), names(losers), winners.length), experimentsText.significant];
}

/** Returns the first property whose name suggests an A/B test. */
export const guessProperty = (keys: string[]): string | undefined =>
  keys.find((key) => /variant|variation/i.test(key)) ??
  keys.find((key) => /experiment|(^|[^a-z])(ab|exp|test|abtest)([^a-z]|$)/i.test(key));
