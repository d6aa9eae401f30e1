import { locale } from "../model/format";
import { Select, type SelectProps } from "./fields";

/** Selects an ISO 4217 code. `none` is the label of the empty value. */
export function CurrencySelect(props: Omit<SelectProps<string>, "options"> & { none: string }) {
  const names = new Intl.DisplayNames([locale], { type: "currency" });
  const option = (value: string) => ({ value, label: value ? `${value} – ${names.of(value)}` : props.none });
  const known = ["", ...Intl.supportedValuesOf("currency")].map(option);
  return <Select {...props} options={known.some(({ value }) => value === props.value) ? known : [...known, option(props.value)]} />;
}
