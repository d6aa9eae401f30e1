// The API as one caller sees it: a signed-in browser, or a guest whose key is held in memory.

import { type Rights, rightsOf } from "../model/rights";
import { text } from "../text";
import type { AnalysisKind, AnalysisRequest, AnalysisResponse } from "./analyses";
import { ConsistencyTokens, type TokenRequest } from "./consistency_tokens";
import type { Forecast, ForecastQuery } from "./forecast";
import type { GuestScope } from "./generated";
import { hasStatus, invalid, jsonRequest, type Method, type RequestOptions, request, send, type Transport } from "./http";
import { retryIfQueued } from "./queued";
import type { Erasure, Ring, RingSnapshot, Status } from "./ring";
import type { Account, Answer, Kept, Query, Site } from "./types";

export { ApiError, errorMessage, hasCode, hasStatus, invalid } from "./http";

export interface ClientOptions {
  /** The default transport uses the session cookie. */
  transport?: Transport;
  /** Makes the client read-only, regardless of the scope of its key. */
  isGuest?: boolean;
  /** The site to which `rights` apply. */
  site?: () => Site;
}

export class Client {
  private readonly tokens = new ConsistencyTokens();

  constructor(
    readonly account: Account,
    /** Called on every 401 response. */
    private readonly onUnauthorized: () => void,
    private readonly options: ClientOptions = {},
  ) {}

  /** Returns a client with the same credentials whose `rights` apply to `site`. */
  forSite(site: () => Site): Client {
    return new Client(this.account, this.onUnauthorized, { ...this.options, site });
  }

  /** True for a shared link, a public dashboard and the embedded view. */
  get isGuest(): boolean {
    return this.options.isGuest === true || this.account.scope === "link";
  }

  /** The limits of a guest. Members, keys and older links have none. */
  get guestScope(): GuestScope | undefined {
    return this.account.guest_scope;
  }

  get rights(): Rights {
    return rightsOf(this.isGuest ? { scope: "link", site: null } : this.account, this.options.site?.().role);
  }

  get canEdit(): boolean {
    return this.rights.canEdit;
  }

  /** True for an operator's account and for an admin key for all sites. */
  get isOperator(): boolean {
    return !this.isGuest && this.account.scope === "admin" && this.account.site === null;
  }

  get canAddSites(): boolean {
    return this.isOperator || this.account.user !== undefined;
  }

  has(feature: "forecast" | "mail"): boolean {
    return this.account.features?.includes(feature) ?? false;
  }

  /** Sends a request and parses its JSON response. */
  request<Result = void>(method: Method, path: string, options?: RequestOptions): Promise<Result> {
    return request(method, path, options, (path, request) => this.fetch(path, request));
  }

  /** Sends a request with the caller's credentials. Fails with an `ApiError` unless the status is 2xx. */
  async fetch(path: string, request: RequestInit = {}): Promise<Response> {
    try {
      return await (this.options.transport ?? send)(path, request);
    } catch (error) {
      if (hasStatus(error, 401)) this.onUnauthorized();
      throw error;
    }
  }

  async ring(signal: AbortSignal): Promise<RingSnapshot> {
    const get = async <Part>(path: string): Promise<Part> => (await this.fetch(path, { signal })).json() as Promise<Part>;
    const [status, ring, { erasures }] = await Promise.all([
      get<Status>("/api/v1/status"),
      get<Ring>("/api/v1/ring"),
      get<{ erasures: Erasure[] }>("/api/v1/erasures"),
    ]);
    return { status, ring, erasures };
  }

  async records<Kind extends keyof Kept>(domain: string, kind: Kind, signal: AbortSignal): Promise<Kept[Kind][]> {
    const response = await this.fetch(pathOf(domain, kind), { signal });
    return ((await response.json()) as Record<Kind, Kept[Kind][]>)[kind];
  }

  /** Creates a record, or replaces the record with `id`. Returns the stored record. */
  async save<Kind extends keyof Kept>(domain: string, kind: Kind, record: object, id?: number): Promise<Kept[Kind]> {
    const request = id === undefined ? jsonRequest("POST", record) : jsonRequest("PUT", record);
    return (await this.fetch(pathOf(domain, kind, id), request)).json() as Promise<Kept[Kind]>;
  }

  /** Updates the given fields of a record. */
  async change<Kind extends keyof Kept>(domain: string, kind: Kind, id: number, fields: object): Promise<Kept[Kind]> {
    return (await this.fetch(pathOf(domain, kind, id), jsonRequest("PATCH", fields))).json() as Promise<Kept[Kind]>;
  }

  async remove(domain: string, kind: keyof Kept, id: number): Promise<void> {
    await this.fetch(pathOf(domain, kind, id), { method: "DELETE" });
  }

  async query(query: Query, signal: AbortSignal): Promise<Answer> {
    // The page shows rates with one decimal, and rounding them twice would turn 3.846 into 3.9.
    const hasRate = query.metrics.some((metric) => metric.endsWith("conversion_rate"));
    const sent = hasRate ? { ...query, include: { ...query.include, unrounded: true } } : query;
    const result = (await (await this.sendQuery("query", sent, "application/json", signal)).json()) as Answer;
    this.tokens.record(query, result);
    return result;
  }

  async analyze<Kind extends AnalysisKind>(kind: Kind, body: AnalysisRequest<Kind>, signal: AbortSignal): Promise<AnalysisResponse<Kind>> {
    const result = (await (await this.sendQuery(kind, body, "application/json", signal)).json()) as AnalysisResponse<Kind>;
    this.tokens.record(body, result);
    return result;
  }

  async analysisCsv<Kind extends AnalysisKind>(kind: Kind, body: AnalysisRequest<Kind>): Promise<string> {
    return (await this.sendQuery(kind, body, "text/csv", null)).text();
  }

  async forecast(query: ForecastQuery, signal: AbortSignal): Promise<Forecast> {
    return (await this.fetch("/api/v1/forecast", { ...jsonRequest("POST", query), signal })).json() as Promise<Forecast>;
  }

  /** Returns the rows of a query as CSV. */
  async csv(query: Query): Promise<string> {
    return (await this.sendQuery("query", query, "text/csv", null)).text();
  }

  /** Returns all events in the range as CSV. Fails if the download is incomplete. */
  async events(domain: string, range: Query["date_range"]): Promise<Blob> {
    return (await this.fetch(`${pathOf(domain, "events")}?range=${range}`, { headers: { Accept: "text/csv" } })).blob();
  }

  private async sendQuery(
    route: "query" | AnalysisKind,
    query: TokenRequest,
    accept: string,
    signal: AbortSignal | null,
  ): Promise<Response> {
    const post = (query: TokenRequest): Promise<Response> =>
      retryIfQueued(() => this.fetch("/api/v2/" + route, { ...jsonRequest("POST", query, accept), signal }));
    const isBadRequest = (error: unknown): boolean => hasStatus(error, 400);
    try {
      return await post(this.tokens.withToken(query)).catch((error) => {
        if (isBadRequest(error) && this.tokens.forget(query)) return post(query);
        throw error;
      });
    } catch (error) {
      // A bookmarked URL can refer to a segment that has been deleted.
      const namesSegment = JSON.stringify(query.filters ?? []).includes('"segment"');
      throw isBadRequest(error) && namesSegment && (route === "query" || /segment/i.test(String(error)))
        ? invalid(text.segment.gone)
        : error;
    }
  }
}

/** Returns the API path of a site. */
export const sitePath = (domain: string): string => "/api/v1/sites/" + encodeURIComponent(domain);

const pathOf = (domain: string, kind: keyof Kept | "events", id?: number): string =>
  `${sitePath(domain)}/${kind}` + (id === undefined ? "" : "/" + id);
