import { expect, test } from "vitest";
import { rightsOf } from "../../web/model/rights";

test.each([
  ["account", null, "viewer", ""],
  ["account", null, "editor", "canRead canEdit"],
  ["account", null, "owner", "canRead canEdit canControl isOwner"],
  ["account", null, undefined, ""],
  ["admin", null, undefined, "canRead canEdit canControl isOwner"],
  ["admin", "a.test", undefined, "canRead canEdit canControl"],
  ["read", null, undefined, "canRead"],
  ["write", "a.test", undefined, ""],
  ["link", "a.test", "owner", ""],
] as const)("scope %s for %s with role %s grants [%s]", (scope, site, role, expected) => {
  const granted = Object.entries(rightsOf({ scope, site }, role)).flatMap(([name, isGranted]) => (isGranted ? name : []));
  expect(granted.join(" ")).toBe(expected);
});
