// Names the device of a session by its user agent.

/** Browsers also name the browsers on which they are based, so the more specific ones come first. */
const browsers: [RegExp, string][] = [
  [/Edg(e|A|iOS)?\//, "Edge"],
  [/OPR\//, "Opera"],
  [/SamsungBrowser\//, "Samsung Internet"],
  [/Firefox\/|FxiOS\//, "Firefox"],
  [/Chrome\/|CriOS\//, "Chrome"],
  [/Safari\//, "Safari"],
];

const systems: [RegExp, string][] = [
  [/iPhone/, "iPhone"],
  [/iPad/, "iPad"],
  [/Android/, "Android"],
  [/CrOS/, "ChromeOS"],
  [/Windows/, "Windows"],
  [/Macintosh/, "macOS"],
  [/Linux/, "Linux"],
];

/** A client that is not a known browser is named by its first product, such as `curl`. */
export function deviceOf(userAgent: string): { browser: string | null; system: string | null } {
  const find = (names: [RegExp, string][]): string | null => names.find(([pattern]) => pattern.test(userAgent))?.[1] ?? null;
  const product = /^(?!Mozilla\/)[\w.-]{1,40}/.exec(userAgent)?.[0] ?? null;
  return { browser: find(browsers) ?? product, system: find(systems) };
}
