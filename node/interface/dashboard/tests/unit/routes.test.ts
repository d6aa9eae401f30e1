import { expect, test } from "vitest";
import { withoutBase } from "../../web/model/base_path";
import { paths, readRoute, safeNext } from "../../web/model/routes";

const read = (path: string) => readRoute(new URL(path, "http://stats.test"));

test.each([
  [paths.home, { page: "home" }],
  ["/?ring", { page: "admin", section: "cluster" }],
  [paths.signIn("/a.test?period=day"), { page: "sign-in" }],
  [paths.newSite, { page: "new-site" }],
  [paths.teams, { page: "teams" }],
  [paths.team(7, "members"), { page: "team", id: 7, section: "members" }],
  [paths.account(), { page: "account", section: "" }],
  ["/a.test/", { page: "site", domain: "a.test", view: "dashboard", section: "" }],
  [paths.report("a.test", "sales"), { page: "site", domain: "a.test", view: "sales", section: "" }],
  [paths.setup("a.test"), { page: "site", domain: "a.test", view: "setup", section: "" }],
  [paths.settings("a.test/blog", "goals"), { page: "site", domain: "a.test/blog", view: "settings", section: "goals" }],
])("%s is a page", (path, route) => expect(read(path)).toEqual(route));

test.each([
  "/-",
  "/-/teams/x",
  "/-/sign-in/x",
  "/a.test/x",
  "/a.test/-/setup/x",
  "/a.test/-/sales/x",
  "/a.test/-/dashboard",
  "/api/v1/sso",
  "/js/ringtail.js",
  "/%E0%A4%A",
])("%s is not a page", (path) => expect(read(path).page).toBe("unknown"));

test("the page after signing in keeps its query but not its fragment", () =>
  expect(safeNext("/a.test?period=day#token=secret")).toBe("/a.test?period=day"));

test.each([
  null,
  "https://other.test/",
  "//other.test",
  "/\\other.test",
  "/\t/other.test",
  "/.//other.test",
  "/a/..//other.test",
  "javascript:alert(1)",
  "/api/v1/sso",
  "/-/sign-in?next=/-/sign-in",
  "/-/sign-up",
  "//",
])("%j is replaced by the home page", (next) => expect(safeNext(next)).toBe("/"));

test.each([
  ["/stats", "/"],
  ["/stats/", "/"],
  ["/stats/stats/-/sales", "/stats/-/sales"],
  ["/stats.example", null],
  ["/", null],
])("%s without the base path is %s", (path, expected) => {
  expect(withoutBase(path, "/stats")).toBe(expected);
});
