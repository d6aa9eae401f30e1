import { expect, test } from "vitest";
import { valueLabel } from "../../web/model/dimensions";

test.each([
  ["visit:country", "FR", "France"],
  ["visit:country", "(not set)", "Unknown"],
  ["visit:language", "de", "German"],
  ["visit:language", "not a language", "not a language"],
  ["visit:region", "US-CA", "CA, United States"],
  ["visit:region", "Baden-Württemberg", "Baden-Württemberg"],
  ["visit:visitor_type", "returning", "Returning"],
  ["visit:number", "(unknown)", "Unknown"],
  ["item:name", "(unknown)", "(unknown)"],
  ["visit:source", "", "Direct / None"],
  ["event:props:plan", "", "(none)"],
  ["event:page", "/constructor", "/constructor"],
])("%s %s reads %s", (dimension, value, expected) => expect(valueLabel(dimension, value)).toBe(expected));
