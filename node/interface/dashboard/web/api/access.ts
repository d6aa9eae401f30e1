// Finds the credentials with which the caller can view a site.

import { Client, sitePath } from "./client";
import type { SignInResponse } from "./generated";
import { hasCode, hasStatus, request, withoutCookies } from "./http";
import type { Account, Site } from "./types";

export type Access =
  { state: "granted"; client: Client; site: Site; isPublic: boolean } | { state: "password"; key: string } | { state: "denied" };

export interface AccessRequest {
  domain: string;
  /** The client of the session cookie. */
  client: Client | null;
  /** The secret of a shared link that is not in the cookie. */
  linkKey: string | null;
  /** Called when the link is revoked or the site stops being public. */
  onRevoked: () => void;
  signal: AbortSignal;
}

/** Exchanges the secret of a shared link for a key, without using or setting a cookie. */
export async function unlockLink(key: string, password?: string): Promise<string> {
  const { token } = await request<SignInResponse>(
    "POST",
    "/api/v1/sign-in",
    { body: { key, password } },
    withoutCookies(encodeURIComponent(key)),
  );
  return token ?? key;
}

/** Tries the session, then the shared link, and then public access. */
export async function findAccess({ domain, client, linkKey, onRevoked, signal }: AccessRequest): Promise<Access> {
  const asGuest = async (key: string, isPublic: boolean): Promise<Access> => {
    const transport = withoutCookies(key);
    const site = await request<Site>("GET", sitePath(domain), { signal }, transport);
    const account = await request<Account>("GET", "/api/v1/session", { signal }, transport);
    return { state: "granted", client: new Client(account, onRevoked, { transport, isGuest: true }), site, isPublic };
  };
  const asCaller = async (client: Client): Promise<Access> => {
    const site = await client.request<Site>("GET", sitePath(domain), { signal });
    return { state: "granted", client, site, isPublic: false };
  };
  const withLink = async (key: string): Promise<Access> => {
    try {
      return await asGuest(await unlockLink(key), false);
    } catch (error) {
      if (hasCode(error, "link_password_required")) return { state: "password", key };
      throw error;
    }
  };
  const ifDenied = (error: unknown): null => {
    if (hasStatus(error, 400, 401, 403, 404)) return null;
    throw error;
  };
  return (
    (client && (await asCaller(client).catch(ifDenied))) ??
    (linkKey === null ? null : await withLink(linkKey).catch(ifDenied)) ??
    (await asGuest("public:" + encodeURIComponent(domain), true).catch(ifDenied)) ?? { state: "denied" }
  );
}
