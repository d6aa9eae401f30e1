// The sign-in state. The session is an HttpOnly cookie, so the page asks the node which account it belongs to.

import { type Accessor, batch, createContext, createSignal, useContext } from "solid-js";
import { Client } from "../api/client";
import type { UserDocument } from "../api/generated";
import { hasCode, hasStatus, request } from "../api/http";
import type { Account, Secret } from "../api/types";
import { isEmbedded, navigate, url } from "../app/router";
import { takeCredential } from "../model/address";

/** The reason why the sign-in form is shown. */
export type Problem = "link" | "ended" | "server";

export interface Session {
  /** `null` if the user is not signed in. */
  client: Accessor<Client | null>;
  /** The current state of the account, or `null` for a key or guest. */
  user: Accessor<UserDocument | null>;
  /** True until the node has reported the account. */
  isPending: Accessor<boolean>;
  problem: Accessor<Problem | null>;
  /** The secret of a shared link that is not in the cookie: it needs a password, the page is embedded, or the user is signed in. */
  linkKey: Accessor<string | null>;
  /** Reads the session again, after the cookie or the account has changed. Fails if the browser is not signed in. */
  refresh: () => Promise<void>;
  /** Reads the session again, and shows the sign-in form if it has ended. */
  verify: () => void;
  /** Fails if the node did not confirm the end of the session. */
  signOut: () => Promise<void>;
}

export function createSession(): Session {
  const [client, setClient] = createSignal<Client | null>(null);
  const [user, setUser] = createSignal<UserDocument | null>(null);
  const [isPending, setPending] = createSignal(!isEmbedded);
  const [problem, setProblem] = createSignal<Problem | null>(null);
  const [linkKey, setLinkKey] = createSignal<string | null>(null);

  const end = (problem: Problem | null): void =>
    batch(() => {
      setProblem(problem);
      setClient(null);
      setUser(null);
    });
  const refresh = async (): Promise<void> => {
    const account = await request<Account>("GET", "/api/v1/session");
    const current = client();
    batch(() => {
      setProblem(null);
      // A new client renders every page again, so the old one is kept while the caller is the same.
      if (!current || identity(current.account) !== identity(account)) setClient(new Client(account, verify));
      setUser(account.user ?? null);
    });
  };
  // A request can fail with a cookie that a password change has just replaced, so a single 401 does not end the session.
  const verify = (): void => void refresh().catch((error) => hasStatus(error, 401) && client() && end("ended"));

  const start = async (secret: Secret | undefined): Promise<void> => {
    let found: Problem | null = null;
    try {
      if (secret) await request("POST", "/api/v1/sign-in", { body: secret });
    } catch (error) {
      if (secret && "key" in secret && (hasStatus(error, 409) || hasCode(error, "link_password_required"))) setLinkKey(secret.key);
      else found = hasStatus(error, 401, 403) ? "link" : "server";
    }
    // An expired link does not end an existing session.
    await refresh().catch((error) => end(found ?? (hasStatus(error, 401) ? null : "server")));
    setPending(false);
  };

  const credential = takeCredential(url());
  if (credential) navigate(credential.rest, { replace: true });
  if (!isEmbedded) void start(credential?.secret);
  else if (credential && "key" in credential.secret) setLinkKey(credential.secret.key);

  const signOut = async (): Promise<void> => {
    await request("DELETE", "/api/v1/session");
    batch(() => {
      setLinkKey(null);
      end(null);
    });
  };
  return { client, user, isPending, problem, linkKey, refresh, verify, signOut };
}

const identity = (account: Account): string => JSON.stringify([account.user?.id ?? account.name, account.scope, account.site]);

const SessionContext = createContext<Session>();
export const SessionProvider = SessionContext.Provider;

export function useSession(): Session {
  const session = useContext(SessionContext);
  if (!session) throw new Error("useSession must be called inside SessionProvider");
  return session;
}

const ClientContext = createContext<Client>();
export const ClientProvider = ClientContext.Provider;

export function useClient(): Client {
  const client = useContext(ClientContext);
  if (!client) throw new Error("useClient must be called inside ClientProvider");
  return client;
}
