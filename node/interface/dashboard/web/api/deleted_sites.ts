// The requests for deleted sites that can be restored.

import { type Client, hasStatus, sitePath } from "./client";
import type { DeletedSiteDocument, DeletedSiteList } from "./generated";

const path = "/api/v1/deleted-sites";

/** Returns the deleted sites that the caller owns, or `null` if the node is too old to have the route. */
export async function listDeletedSites(client: Client, signal?: AbortSignal): Promise<DeletedSiteDocument[] | null> {
  try {
    return (await client.request<DeletedSiteList>("GET", path, signal && { signal })).sites;
  } catch (error) {
    if (hasStatus(error, 404)) return null;
    throw error;
  }
}

/** Deletes a site so that it can be restored for seven days. With `needs_upgrade`, the site is unchanged. */
export async function deleteRestorably(client: Client, domain: string): Promise<"deleted" | "needs_upgrade"> {
  try {
    await client.request("POST", `${sitePath(domain)}/delete-restorably`);
    return "deleted";
  } catch (error) {
    // These errors have no code. A node that is too old for the list also lacks this route.
    const isBelowLevel = hasStatus(error, 409) && String(error).includes("feature level");
    if (isBelowLevel || (hasStatus(error, 404) && (await listDeletedSites(client)) === null)) return "needs_upgrade";
    throw error;
  }
}

export const restoreSite = (client: Client, id: string): Promise<void> => client.request("POST", `${path}/${id}/restore`);

export const purgeSite = (client: Client, id: string): Promise<void> => client.request("DELETE", `${path}/${id}`);
