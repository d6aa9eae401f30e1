import { describe, expect, test } from "vitest";
import { readAddress, takeCredential, writeAddress } from "../../web/model/address";

const read = (path: string) => readAddress(new URL(path, "http://node"));

test.each([
  "/example.com",
  "/example.com?period=day",
  "/example.com?from=2026-01-01&to=2026-02-01&compare=year_over_year&metric=bounce_rate&interval=week",
  "/example.com?compare=none",
  "/example.com?metric=visitors",
  "/example.com?period=day&metric=sales&currency=USD&f=is,visit:country,DE,FR&f=contains,event:page,/shop&goal=Purchase",
  "/example.com?metric=refunds&f=is,item:name,Pan&f=is,visit:visitor_type,new&revenue=events",
  "/",
])("%s survives a round trip", (path) => expect(writeAddress(read(path))).toBe(path));

describe("an invalid URL", () => {
  test("has its invalid parameters dropped", () =>
    expect(writeAddress(read("/example.com?period=9y&compare=x&metric=y&currency=z&interval=z&f=x&from=2026-02-30&to=2026-03-01"))).toBe(
      "/example.com",
    ));
  test("has its reversed range sorted", () =>
    expect(read("/a?from=2026-02-01&to=2026-01-01").period).toEqual({ name: "custom", from: "2026-01-01", to: "2026-02-01" }));
  test("with a broken escape selects no site", () => expect(read("/%E0%A4%A").domain).toBeNull());
});

describe("a secret in the fragment", () => {
  const take = (path: string) => takeCredential(new URL(path, "http://node"));
  test("is extracted", () => {
    expect(take("/a?period=day#token=s3cret")).toEqual({ secret: { key: "s3cret" }, rest: "/a?period=day" });
    expect(take("/#token=s3cret&x=1")).toEqual({ secret: { key: "s3cret" }, rest: "/#x=1" });
    expect(take("/a#sign-in=c0de")).toEqual({ secret: { code: "c0de" }, rest: "/a" });
  });
  test("is removed from the URL together with any other secret", () =>
    expect(take("/a#sign-in=c0de&token=s3cret")).toEqual({ secret: { key: "s3cret" }, rest: "/a" }));
  test("is optional", () => expect(take("/a#x=1")).toBeNull());
  test("is never read from the query, which ends up in logs", () => expect(take("/?token=s3cret&sign-in=c0de")).toBeNull());
});
