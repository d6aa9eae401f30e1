import { expect, test } from "vitest";
import type { Query } from "../../web/api/types";
import { fetchAllRows, fileName, joinTables } from "../../web/model/csv";

const lines = (...rows: string[]): string => rows.map((row) => row + "\r\n").join("");

test("joinTables matches rows by dimension value", () => {
  const all = lines("visit:source,visitors,total_revenue_eur", "Google,90,12.5", '"a, ""b""\r\nc",10,', "Bing,7,");
  const goal = lines("visit:source,visitors,group_conversion_rate", '"a, ""b""\r\nc",2,20', "Google,1,1.1");
  expect(joinTables(all, goal, "goal_")).toBe(
    lines(
      "visit:source,visitors,total_revenue_eur,goal_visitors,goal_group_conversion_rate",
      "Google,90,12.5,1,1.1",
      '"a, ""b""\r\nc",10,,2,20',
      "Bing,7,,0,0",
    ),
  );
});

test("joinTables adds an hour that has sales but no page views", () => {
  const views = lines("time:hour,visitors,pageviews", "2026-11-21 09:00:00,5,7", "2026-11-21 12:00:00,1,1");
  const sales = lines("time:hour,total_revenue_eur", "2026-11-21 10:00:00,12.5", "2026-11-21 12:00:00,3");
  expect(joinTables(views, sales)).toBe(
    lines(
      "time:hour,visitors,pageviews,total_revenue_eur",
      "2026-11-21 09:00:00,5,7,0",
      "2026-11-21 10:00:00,,,12.5",
      "2026-11-21 12:00:00,1,1,3",
    ),
  );
});

test("merged pages have each row once and a column for each currency", async () => {
  const pages: Record<string, string> = {
    "visitors 0": lines("event:page,visitors,total_revenue_usd", "/c,3,7", '"/b,",2,'),
    "event:page 0": lines("event:page,visitors,total_revenue_eur", "/a,1,5", '"/b,",2,'),
    "event:page 2": lines("event:page,visitors,total_revenue_usd", '"/b,",2,', "/c,3,7"),
    "event:page 4": lines("event:page,visitors,total_revenue", "/d,1,"),
  };
  const fetchPage = async ({ order_by, pagination }: Query) => pages[`${order_by?.[0]?.[0] ?? "visitors"} ${pagination?.offset ?? 0}`]!;
  const query = { site_id: "shop.test", metrics: [], dimensions: ["event:page"], date_range: "all" };
  expect(await fetchAllRows(query, fetchPage, 3)).toBe(pages["visitors 0"]);
  expect(await fetchAllRows(query, fetchPage, 2)).toBe(
    lines("event:page,visitors,total_revenue_eur,total_revenue_usd", "/a,1,5,", '"/b,",2,,', "/c,3,,7", "/d,1,,"),
  );
});

test.each([
  ["visit:utm_campaign", ["2026-11-01", "2026-11-30"], "shop.test utm_campaign 2026-11-01 2026-11-30.csv"],
  ["event:props:a/b:größe", "all", "shop.test größe all.csv"],
  ["event:props:../x", "all", "shop.test ..-x all.csv"],
] as const)("%s of %j is saved as %s", (dimension, range, expected) => {
  const date_range = typeof range === "string" ? range : ([...range] as [string, string]);
  expect(fileName({ site_id: "shop.test", dimensions: [dimension], date_range })).toBe(expected);
});
