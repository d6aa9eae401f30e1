// The rights of a caller on one site. The node enforces these rules; the page uses them to hide controls.

import type { MemberRole, SessionDocument } from "../api/generated";

export interface Rights {
  /** Reads and exports individual events, and checks the setup. */
  canRead: boolean;
  /** Changes settings, goals, segments, alerts and shared links. */
  canEdit: boolean;
  /** Manages keys, domains, retention and public access, and erases people. */
  canControl: boolean;
  /** Manages members, and transfers or deletes the site. */
  isOwner: boolean;
}

/** `role` is the role of the caller's account on the site. Keys and guests have none. */
export function rightsOf(caller: Pick<SessionDocument, "scope" | "site">, role: MemberRole | undefined): Rights {
  const ownRole = caller.scope === "account" ? role : undefined;
  const canControl = caller.scope === "admin" || ownRole === "owner";
  const canEdit = canControl || ownRole === "editor";
  return { canRead: canEdit || caller.scope === "read", canEdit, canControl, isOwner: canControl && caller.site === null };
}
