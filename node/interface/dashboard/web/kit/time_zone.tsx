import { createMemo, type JSX } from "solid-js";
import { Select } from "./fields";

/** Returns the browser's time zone, or UTC if the browser does not know it. */
export function browserTimeZone(): string {
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  return zone && zone !== "Etc/Unknown" ? zone : "UTC";
}

export function TimeZoneSelect(props: { label: string; hint?: JSX.Element; value: string; onChange: (zone: string) => void }) {
  const known = ["UTC", ...Intl.supportedValuesOf("timeZone").filter((zone) => zone !== "UTC")];
  // The browser's list omits aliases, which a site may use.
  const alias = createMemo<string | null>((previous) => (known.includes(props.value) ? previous : props.value), null);
  const options = createMemo(() => [alias() ?? [], known].flat().map((value) => ({ value, label: value.replaceAll("_", " ") })));
  return <Select {...props} options={options()} />;
}
