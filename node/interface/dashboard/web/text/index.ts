// The texts of the dashboard in the page's language. Pages that load on demand have their own text files.

import { appText } from "./app";
import { de } from "./de";
import { en } from "./en";
import { localized } from "./language";

export { chooseLanguage, type Language, language, languages, localized, plural } from "./language";

export type Texts = typeof en;

export const text = { ...localized(en, de), app: appText };
