import { expect, test } from "vitest";
import { domainOf } from "../../web/model/domain";

test.each([
  ["shop.example", "shop.example"],
  ["  HTTPS://WWW.Shop.Example:8443/a b?c=d e#f ", "shop.example"],
  ["shop.example:8080/cart", "shop.example"],
  ["//shop.example./", "shop.example"],
  ["http://bücher.example/", "xn--bcher-kva.example"],
  ["www.example", "www.example"],
  ["localhost:3000", "localhost"],
])("the domain of %j is %s", (address, domain) => expect(domainOf(address)).toBe(domain));

test.each(["", "my shop", "https://", "javascript:alert(1)", "ftp://shop.example", "owner@shop.example", "<b>.example", "a..example", "-"])(
  "%j has no domain",
  (address) => expect(domainOf(address)).toBeNull(),
);
