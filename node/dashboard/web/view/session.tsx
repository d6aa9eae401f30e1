// The sign-in state. The session is an HttpOnly cookie, so the page asks the node which account it belongs to.

import { type Accessor, createContext, createSignal, useContext } from "solid-js";
import { ApiError, account, Client, signIn, signOut } from "../api/client";
import type { Secret } from "../api/types";
import { takeCredential } from "../model/address";

/** The reason why the sign-in form is shown. */
export type Problem = "token" | "link" | "ended" | "node";

export interface Session {
  /** `null` if the user is not signed in. */
  client: Accessor<Client | null>;
  /** True until the node has reported the account. */
  isPending: Accessor<boolean>;
  problem: Accessor<Problem | null>;
  signIn: (token: string) => Promise<void>;
  signOut: () => Promise<void>;
}

export function createSession(): Session {
  const [client, setClient] = createSignal<Client | null>(null);
  const [isPending, setPending] = createSignal(true);
  const [problem, setProblem] = createSignal<Problem | null>(null);
  /** A shared link that was opened while signed in with a key. It takes effect after the user signs out. */
  let deferredLink: Secret | null = null;

  const startSession = async (secret: Secret | null, problemIfRejected: Problem): Promise<void> => {
    setPending(true);
    let found: Problem | null = null;
    deferredLink = null;
    if (secret) {
      await signIn(secret).catch((error) => {
        if (hasStatus(error, 409)) deferredLink = secret;
        else found = hasStatus(error, 401) ? problemIfRejected : "node";
      });
    }
    try {
      // An expired link does not end an existing session.
      const newClient = new Client(await account(), () => client() === newClient && endSession("ended"));
      setClient(newClient);
    } catch (error) {
      endSession(found ?? (hasStatus(error, 401) ? null : "node"));
    }
    setPending(false);
  };
  const endSession = (problem: Problem | null): void => {
    setProblem(problem);
    setClient(null);
  };

  const credential = takeCredential(new URL(location.href));
  if (credential) history.replaceState(null, "", credential.rest);
  void startSession(credential?.secret ?? null, "link");

  return {
    client,
    isPending,
    problem,
    signIn: (key) => startSession({ key }, "token"),
    signOut: async () => {
      // The following request shows whether signing out succeeded.
      await signOut().catch(() => undefined);
      await startSession(deferredLink, "link");
    },
  };
}

const hasStatus = (error: unknown, status: number): boolean => error instanceof ApiError && error.status === status;

const ClientContext = createContext<Client>();
export const ClientProvider = ClientContext.Provider;

export function useClient(): Client {
  const client = useContext(ClientContext);
  if (!client) throw new Error("useClient must be called inside ClientProvider");
  return client;
}
