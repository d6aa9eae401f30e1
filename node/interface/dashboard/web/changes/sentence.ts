// Composes the explanation of a change in the page's language.

import type { BeforeAndAfter, ChangeCause, ChangesResult } from "../api/generated";
import { valueLabel } from "../model/dimensions";
import { formatChange, formatExpected, type Kind, locale } from "../model/format";
import { text as common } from "../text";
import { changesText as text } from "./text";

/** Counts below this are clearer than their ratio. */
const ratioCountMin = 50;

/** The metric whose change is explained. */
export interface Subject {
  label: string;
  kind: Kind;
  currency: string | null;
}

export const differenceOf = ({ before, after }: BeforeAndAfter): number => (after ?? 0) - (before ?? 0);

const isLargeOrder = (dimensions: string[]): boolean => dimensions[0] === "event:revenue";

/** Returns the change of the metric, and the rest of the sentence with its causes. Returns `null` if nothing explains the change. */
export function compose(
  result: Pick<ChangesResult, "total" | "causes" | "is_significant"> & Partial<Pick<ChangesResult, "visits_since">>,
  subject: Subject,
): [lead: string, rest: string] | null {
  const isContrary = (cause: ChangeCause): boolean => cause.effect * differenceOf(result.total.value) < 0;
  const list = (causes: ChangeCause[]): string => new Intl.ListFormat(locale).format(causes.map((cause) => clause(cause, subject)));
  const [along, contrary] = [list(result.causes.filter((cause) => !isContrary(cause))), list(result.causes.filter(isContrary))];
  const lead = movement(subject, result.total.value) + (along ? ":" : ".");
  if (!along && !contrary && result.visits_since && result.is_significant) return [lead, text.incomplete];
  if (!along && !contrary) return null;
  return [lead, [along && `${along}.`, contrary && `${text.however}${contrary}.`].filter(Boolean).join(" ")];
}

/** Returns the numbers that best describe the change in a segment. */
export function evidenceOf(cause: ChangeCause, subject: Subject): [Subject, BeforeAndAfter] {
  const count = (label: string): Subject => ({ label, kind: "count", currency: null });
  if (cause.kind === "volume") return [count(common.metrics.visitors), cause.visitors];
  // Sales can also change through the value of each order.
  const hasOrders = cause.purchases && differenceOf(cause.purchases) * cause.effect > 0;
  return hasOrders ? [count(common.metrics.orders), cause.purchases!] : [subject, cause.value];
}

export function segmentName({ label, dimensions, values }: ChangeCause): string {
  if (isLargeOrder(dimensions)) return text.largeOrder;
  const names = dimensions.map((dimension, at) => valueLabel(dimension, values[at] ?? ""));
  // These names are the same in every language, and no single value contains them.
  if (label === "iPhone" || label === "iPad") return label;
  return names.length > 1 ? `${names[0]} (${names[1]})` : (names[0] ?? label);
}

const prepositions: Partial<Record<string, string>> = {
  "visit:source": text.segments.source,
  "visit:channel": text.segments.source,
  "visit:country": text.segments.country,
  "visit:utm_campaign": text.segments.campaign,
  "visit:entry_page": text.segments.entry,
  "item:name": text.segments.product,
};

function clause(cause: ChangeCause, subject: Subject): string {
  if (isLargeOrder(cause.dimensions))
    return text.largeOrderAdded(formatExpected(Math.abs(cause.effect), subject.kind, subject.currency), cause.effect < 0);
  const [shown, figures] = evidenceOf(cause, subject);
  // A direction control in a visitor's text would reverse the rest of the sentence.
  const name = segmentName(cause).replace(/\p{Bidi_Control}/gu, "");
  const label = `${text.inSentence(shown.label)} ${prepositions[cause.dimensions[0] ?? ""] ?? text.segments.on} ${name}`;
  return movement({ ...shown, label }, figures);
}

function movement({ label, kind, currency }: Subject, figures: BeforeAndAfter): string {
  const [before, after] = [figures.before ?? 0, figures.after ?? 0];
  const [from, to] = [formatExpected(before, kind, currency), formatExpected(after, kind, currency)];
  if (from === to) return text.same(label);
  const percent = (Math.abs(after - before) / before) * 100;
  const hasRatio = (kind === "money" || (kind === "count" && before >= ratioCountMin)) && after > 0 && percent >= 1 && percent < 200;
  return text.moved(label, after > before, hasRatio ? text.by(formatChange(percent).slice(1)) : text.fromTo(from, to));
}
