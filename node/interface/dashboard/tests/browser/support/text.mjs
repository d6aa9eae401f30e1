// The dashboard's texts in English and German, so that rewording a text does not break a test.
import { fileURLToPath } from "node:url";
import { build } from "rolldown";

// Node.js 20 cannot import TypeScript.
const input = fileURLToPath(new URL("text_modules.ts", import.meta.url));
const [{ code }] = (await build({ input, write: false, output: { format: "cjs" } })).output;

/** The modules select their language when they are evaluated, so each language needs its own copy. */
function load(locale) {
  const texts = {};
  new Function("exports", "navigator", "localStorage", code)(texts, { languages: [locale], language: locale }, { getItem: () => null });
  return strict(texts, locale);
}

/** Makes a missing text an error. A locator with an undefined name would match any element. */
function strict(texts, path) {
  return new Proxy(texts, {
    get(target, name) {
      const value = target[name];
      if (value === undefined && typeof name === "string") throw new Error(`the text ${path}.${name} does not exist`);
      return typeof value === "object" && value !== null ? strict(value, `${path}.${String(name)}`) : value;
    },
  });
}

export const en = load("en-GB");
export const de = load("de-DE");

/** An argument of a text whose value does not matter. See `pattern`. */
export const any = "\u{f8ff}";

/** Returns an expression that finds a text, in which `any` matches anything. */
export const pattern = (text) =>
  new RegExp(
    text
      .replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")
      .replace(/\s/g, "\\s")
      .replaceAll(any, ".*"),
  );

/** Returns an expression that finds a text at the start. */
export const startsWith = (text) => new RegExp("^" + pattern(text).source);

/** Returns an expression that finds any of several texts. */
export const oneOf = (...texts) => new RegExp(texts.map((text) => pattern(text).source).join("|"));

/** Returns a text as the page shows it, without the backticks that mark code. */
export const prose = (text) => text.replaceAll("`", "");
