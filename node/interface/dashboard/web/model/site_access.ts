// Rules about a caller's membership of a site that follow from the site's document.

import type { Account, Site } from "../api/types";

interface Caller {
  account: Pick<Account, "user">;
  isOperator: boolean;
  isGuest: boolean;
}

/** Returns whether the caller has access only as a member of this site. Members of its team leave the team instead. */
export const canLeave = (caller: Caller, site: Pick<Site, "team">): boolean =>
  caller.account.user !== undefined && !caller.isGuest && !caller.isOperator && !site.team?.role;

/** Returns whether the caller may move the site out of its team. */
export const canTransfer = (caller: Caller, site: Pick<Site, "team">): boolean => caller.isOperator || site.team?.role === "owner";
