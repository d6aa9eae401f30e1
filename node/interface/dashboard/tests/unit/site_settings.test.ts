import { expect, test } from "vitest";
import reasonsInRust from "../../../../../proto/src/drop_reason.rs?raw";
import zoneChangeInRust from "../../../../app/services/src/reprocess/timezone.rs?raw";
import { changesOf, zoneChangeLabel } from "../../web/model/difference";
import { erasureProgress } from "../../web/model/erasure";
import { splitList } from "../../web/model/lists";
import { canLeave, canTransfer } from "../../web/model/site_access";
import { embedCode, isLoopback, scriptTag, tagManager } from "../../web/model/snippets";
import { explain } from "../../web/site/reasons";

test("every reason for which the node drops an event has an explanation", () => {
  const names = [...reasonsInRust.matchAll(/= \d+, "(\w+)";/g)].map((match) => match[1]!);
  expect(names).toContain("excluded_host");
  expect(names.filter((name) => !explain(name).remedy)).toEqual([]);
  expect(explain("constructor")).toEqual({ title: "constructor", remedy: "" });
});

test("the label of a time zone change is the node's", () => expect(zoneChangeInRust).toContain(`LABEL: &str = "${zoneChangeLabel}";`));

test("a typed list has distinct entries", () => {
  expect(splitList(" a, b\r\n\na ", true)).toEqual(["a", "b"]);
  expect(splitList("/a,b\n/c", false)).toEqual(["/a,b", "/c"]);
});

test("a domain cannot break out of a snippet", () => {
  const target = { origin: "https://stats.test", domain: '"></script>', needsConsent: false };
  for (const code of [scriptTag(target), tagManager(target)]) expect(code.split("</script>")).toHaveLength(2);
});

test("the embed code keeps the secret of a link in the fragment", () =>
  expect(embedCode("https://stats.test/a.test#token=x", "a.test")).toContain('src="https://stats.test/a.test?embed#token=x"'));

test("loopback hosts are recognized", () =>
  expect(["localhost", "127.0.0.1", "[::1]", "localhost.example"].map(isLoopback)).toEqual([true, true, true, false]));

test("the difference lists only changed numbers", () => {
  const rows = [
    { dimensions: ["/a"], before: [2, 50, 7], after: [2, 40, 8], is_changed: true },
    { dimensions: ["/b"], before: null, after: [1, 100, 1], is_changed: true },
  ];
  expect(changesOf({ metrics: ["visitors", "bounce_rate", "bounces"], rows })).toEqual([
    { value: "/a", metric: "bounce_rate", before: 50, after: 40 },
    { value: "/b", metric: "visitors", before: 0, after: 1 },
  ]);
});

test("the progress of an erasure grows with each purged location", () => {
  const node = { node: "1", spool: "t", state: "t", archive: "t", mirror: null, log: null, store: null };
  const states = ["looking", "building", "clearing", "done"] as const;
  expect(states.map((state) => erasureProgress({ state, built: 0.5, nodes: [node] }).toFixed(2))).toEqual(["0.05", "0.30", "0.75", "1.00"]);
});

test("a key cannot leave a site, and only the owner of its team can transfer it", () => {
  const caller = { account: {}, isOperator: false, isGuest: false };
  expect(canLeave(caller, {})).toBe(false);
  expect((["owner", "editor", null] as const).map((role) => canTransfer(caller, { team: { id: 1, name: "", role } }))).toEqual([
    true,
    false,
    false,
  ]);
});
