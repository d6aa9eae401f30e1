// Selects the page's language.

import { loadPreference, savePreference } from "../storage";

export type Language = "en" | "de";

export const languages: { code: Language; name: string }[] = [
  { code: "en", name: "English" },
  { code: "de", name: "Deutsch" },
];

const isLanguage = (code: string | null | undefined): code is Language => languages.some((language) => language.code === code);

/** Returns the stored language, or else the browser's first supported language, or else English. */
function detectLanguage(): Language {
  const chosen = loadPreference("language");
  if (isLanguage(chosen)) return chosen;
  const preferred = typeof navigator === "undefined" ? [] : navigator.languages;
  return preferred.map((language) => language.split("-")[0]).find(isLanguage) ?? "en";
}

export const language = detectLanguage();

/** Returns the texts in the page's language. The English texts define the type, so a missing translation is a compile error. */
export const localized = <Texts>(en: Texts, de: NoInfer<Texts>): Texts => (language === "de" ? de : en);

export const plural = (count: number, one: string, many: string): string => (count === 1 ? one : many);

/** Stores the language and reloads the page, because the texts are constants. */
export function chooseLanguage(code: Language): void {
  savePreference("language", code);
  location.reload();
}
