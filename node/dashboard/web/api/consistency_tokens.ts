// The consistency token of each query's last response. Sending it back keeps the numbers from decreasing when another node serves the
// next request.

import type { Answer, Query } from "./types";

/** The maximum number of stored tokens. A page makes far fewer distinct queries. */
const tokensMax = 500;

/** Tokens are stored per query, because one response may include more log entries and another more late events. */
export class ConsistencyTokens {
  private readonly byQuery = new Map<string, string>();

  /** Returns the query with the token of its last response. */
  withToken(query: Query): Query {
    const session = this.byQuery.get(queryKey(query));
    return session === undefined ? query : { ...query, session };
  }

  record(query: Query, { meta }: Answer): void {
    if (meta.session === undefined) return;
    if (this.byQuery.size >= tokensMax) this.byQuery.clear();
    this.byQuery.set(queryKey(query), meta.session);
  }

  /** Removes a rejected token, which may belong to an earlier site with the same domain. Returns whether there was one. */
  forget(query: Query): boolean {
    return this.byQuery.delete(queryKey(query));
  }
}

function queryKey({ site_id, metrics, dimensions, filters, date_range }: Query): string {
  return JSON.stringify([site_id, metrics, dimensions, filters, date_range]);
}
