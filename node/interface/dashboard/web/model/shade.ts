/** The number of colour steps for countries with a positive value. */
export const shadesMax = 5;

/** Returns the colour step for a value. Each step is a factor of three, so one large country does not make all others pale. */
export function shade(value: number, most: number): number {
  if (value <= 0 || most <= 0) return 0;
  const stepsDown = Math.floor(Math.log(most / value) / Math.log(3) + 1e-9);
  return Math.max(1, shadesMax - stepsDown);
}
