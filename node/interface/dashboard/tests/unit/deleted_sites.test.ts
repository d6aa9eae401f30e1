import { expect, test } from "vitest";
import { ApiError, Client } from "../../web/api/client";
import { deleteRestorably } from "../../web/api/deleted_sites";
import type { Account } from "../../web/api/types";

const listing = "GET /api/v1/deleted-sites";
const deletion = "POST /api/v1/sites/shop.test/delete-restorably";

/** Deletes a site while the requests in `errors` fail. Returns the result or the error, followed by the requests. */
async function attempt(errors: Record<string, ApiError> = {}): Promise<unknown[]> {
  const requests: string[] = [];
  const transport = async (path: string, { method }: RequestInit): Promise<Response> => {
    const request = `${method} ${path}`;
    requests.push(request);
    if (errors[request]) throw errors[request];
    return Response.json({ sites: [] });
  };
  const client = new Client({ name: "key 1", scope: "admin" } as Account, () => undefined, { transport });
  return [await deleteRestorably(client, "shop.test").catch((error: unknown) => error), ...requests];
}

test("a site is deleted restorably", async () => expect(await attempt()).toEqual(["deleted", deletion]));

test("an older node is told apart from a site that no longer exists", async () => {
  const missing = new ApiError(404, "not found", "not_found");
  expect(await attempt({ [deletion]: missing, [listing]: missing })).toEqual(["needs_upgrade", deletion, listing]);
  expect(await attempt({ [deletion]: missing })).toEqual([missing, deletion, listing]);
});

test("a ring below the feature level does not cause a permanent deletion", async () => {
  const error = new ApiError(409, "the command requires feature level 8 on all nodes, but the ring is at 7", "conflict");
  expect(await attempt({ [deletion]: error })).toEqual(["needs_upgrade", deletion]);
});

test("other failures are not mistaken for a pending upgrade", async () => {
  const [conflict, unavailable] = [new ApiError(409, "an erasure is under way", "conflict"), new ApiError(503, "no leader", "unavailable")];
  expect(await attempt({ [deletion]: conflict })).toEqual([conflict, deletion]);
  expect(await attempt({ [deletion]: unavailable })).toEqual([unavailable, deletion]);
});
