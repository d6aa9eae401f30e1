// The texts that file imports share.

import { localized } from "../text/language";

export const uploadText = localized(
  {
    detect: "Detect automatically",
    dateOrder: "Date order",
    dmy: "Day first (31/12/2025)",
    mdy: "Month first (12/31/2025)",
    decimalMark: "Decimal mark",
    point: "Point (1,234.56)",
    comma: "Comma (1.234,56)",
    currency: "Currency",
    failed: (file: string, cause: string) => `${file} could not be imported: ${cause}`,
    tooLarge: (file: string, limit: number) => `${file} is larger than ${limit} MB. Split it into several files.`,
  },
  {
    detect: "Automatisch erkennen",
    dateOrder: "Datumsformat",
    dmy: "Tag zuerst (31.12.2025)",
    mdy: "Monat zuerst (12/31/2025)",
    decimalMark: "Dezimalzeichen",
    point: "Punkt (1,234.56)",
    comma: "Komma (1.234,56)",
    currency: "Währung",
    failed: (file, cause) => `${file} konnte nicht importiert werden: ${cause}`,
    tooLarge: (file, limit) => `${file} ist größer als ${limit} MB. Teilen Sie die Datei auf.`,
  },
);
