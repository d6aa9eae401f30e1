// The ratings of Core Web Vitals.

/** The highest value that is good, and the highest that is not poor, as defined at https://web.dev/articles/vitals. */
export const thresholds = { lcp: [2_500, 4_000], inp: [200, 500], cls: [0.1, 0.25] } as const;

export type Vital = keyof typeof thresholds;

export const ratings = ["good", "moderate", "poor"] as const;
export type Rating = (typeof ratings)[number];

/** Returns `null` if there is no value, or if `name` is not a Web Vital. */
export function ratingOf(name: string, value: number | null): Rating | null {
  if (value === null || !Object.hasOwn(thresholds, name)) return null;
  const [good, moderate] = thresholds[name as Vital];
  return value <= good ? "good" : value <= moderate ? "moderate" : "poor";
}
