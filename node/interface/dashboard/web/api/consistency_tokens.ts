// The consistency token of each query's last response. Sending it back keeps the numbers from decreasing when another node serves the
// next request.

import type { AnalysisScope } from "./generated";
import type { Query } from "./types";

/** A query or an analysis. Analyses of the same visits share a token. */
export type TokenRequest = AnalysisScope & Partial<Pick<Query, "metrics" | "dimensions">>;

/** The maximum number of stored tokens. A page makes far fewer distinct queries. */
const tokensMax = 500;

/** Tokens are stored per query, because one response may include more log entries and another more late events. */
export class ConsistencyTokens {
  private readonly byQuery = new Map<string, string>();

  /** Returns the query with the token of its last response. */
  withToken<Request extends TokenRequest>(query: Request): Request {
    const session = this.byQuery.get(queryKey(query));
    return session === undefined ? query : { ...query, session };
  }

  record(query: TokenRequest, { meta }: { meta: { session?: string } }): void {
    if (meta.session === undefined) return;
    if (this.byQuery.size >= tokensMax) this.byQuery.clear();
    this.byQuery.set(queryKey(query), meta.session);
  }

  /** Removes a rejected token, which may belong to an earlier site with the same domain. Returns whether there was one. */
  forget(query: TokenRequest): boolean {
    return this.byQuery.delete(queryKey(query));
  }
}

function queryKey({ site_id, metrics, dimensions, filters, date_range }: TokenRequest): string {
  return JSON.stringify([site_id, metrics, dimensions, filters, date_range]);
}
