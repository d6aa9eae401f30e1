// Requests to the node that served this page. The browser adds the session cookie.

import { text } from "../text";
import { ConsistencyTokens } from "./consistency_tokens";
import type { Forecast, ForecastQuery } from "./forecast";
import type { Erasure, Ring, RingSnapshot, Status } from "./ring";
import type { Account, Answer, Kept, Query, Secret, Sites } from "./types";

/** An error response, or a request that got no response (`status` 0). */
export class ApiError extends Error {
  constructor(
    readonly status: number,
    message: string,
    /** The error kind from the response body, such as `conflict`. */
    readonly kind = "",
  ) {
    super(message);
  }
}

export const signIn = (secret: Secret): Promise<Response> => send("/api/v1/sign-in", jsonRequest("POST", secret));

export const signOut = (): Promise<Response> => send("/api/v1/session", { method: "DELETE" });

/** Returns the signed-in account. */
export const account = async (): Promise<Account> => (await send("/api/v1/session")).json() as Promise<Account>;

export class Client {
  private readonly tokens = new ConsistencyTokens();

  constructor(
    readonly account: Account,
    /** Called on every 401 response. */
    private readonly onUnauthorized: () => void,
  ) {}

  /** Only administrators see the controls that change a site. */
  get canEdit(): boolean {
    return this.account.scope === "admin";
  }

  /** An operator is an administrator of all sites, and may see the ring's status. */
  get isOperator(): boolean {
    return this.canEdit && this.account.site === null;
  }

  has(feature: "forecast" | "mail"): boolean {
    return this.account.features?.includes(feature) ?? false;
  }

  async ring(signal: AbortSignal): Promise<RingSnapshot> {
    const get = async <Part>(path: string): Promise<Part> => (await this.send(path, { signal })).json() as Promise<Part>;
    const [status, ring, { erasures }] = await Promise.all([
      get<Status>("/api/v1/status"),
      get<Ring>("/api/v1/ring"),
      get<{ erasures: Erasure[] }>("/api/v1/erasures"),
    ]);
    return { status, ring, erasures };
  }

  async sites(signal: AbortSignal): Promise<Sites> {
    return (await this.send("/api/v1/sites", { signal })).json() as Promise<Sites>;
  }

  async records<Kind extends keyof Kept>(domain: string, kind: Kind, signal: AbortSignal): Promise<Kept[Kind][]> {
    const response = await this.send(pathOf(domain, kind), { signal });
    return ((await response.json()) as Record<Kind, Kept[Kind][]>)[kind];
  }

  /** Creates a record, or replaces the record with `id`. Returns the stored record. */
  async save<Kind extends keyof Kept>(domain: string, kind: Kind, record: object, id?: number): Promise<Kept[Kind]> {
    const request = id === undefined ? jsonRequest("POST", record) : jsonRequest("PUT", record);
    return (await this.send(pathOf(domain, kind, id), request)).json() as Promise<Kept[Kind]>;
  }

  /** Updates the given fields of a record. */
  async change<Kind extends keyof Kept>(domain: string, kind: Kind, id: number, fields: object): Promise<Kept[Kind]> {
    return (await this.send(pathOf(domain, kind, id), jsonRequest("PATCH", fields))).json() as Promise<Kept[Kind]>;
  }

  async remove(domain: string, kind: keyof Kept, id: number): Promise<void> {
    await this.send(pathOf(domain, kind, id), { method: "DELETE" });
  }

  async query(query: Query, signal: AbortSignal): Promise<Answer> {
    // The page shows rates with one decimal, and rounding them twice would turn 3.846 into 3.9.
    const hasRate = query.metrics.some((metric) => metric.endsWith("conversion_rate"));
    const sent = hasRate ? { ...query, include: { ...query.include, unrounded: true } } : query;
    const result = (await (await this.sendQuery(sent, "application/json", signal)).json()) as Answer;
    this.tokens.record(query, result);
    return result;
  }

  async forecast(query: ForecastQuery, signal: AbortSignal): Promise<Forecast> {
    return (await this.send("/api/v1/forecast", { ...jsonRequest("POST", query), signal })).json() as Promise<Forecast>;
  }

  /** Returns the rows of a query as CSV. */
  async csv(query: Query): Promise<string> {
    return (await this.sendQuery(query, "text/csv", null)).text();
  }

  /** Returns all events in the range as CSV. Fails if the download is incomplete. */
  async events(domain: string, range: Query["date_range"]): Promise<Blob> {
    return (await this.send(`${pathOf(domain, "events")}?range=${range}`, { headers: { Accept: "text/csv" } })).blob();
  }

  private async sendQuery(query: Query, accept: string, signal: AbortSignal | null): Promise<Response> {
    const post = (query: Query): Promise<Response> => this.send("/api/v2/query", { ...jsonRequest("POST", query, accept), signal });
    const isBadRequest = (error: unknown): boolean => error instanceof ApiError && error.status === 400;
    try {
      return await post(this.tokens.withToken(query)).catch((error) => {
        if (isBadRequest(error) && this.tokens.forget(query)) return post(query);
        throw error;
      });
    } catch (error) {
      // A bookmarked URL can refer to a segment that has been deleted.
      const namesSegment = JSON.stringify(query.filters ?? []).includes('"segment"');
      throw isBadRequest(error) && namesSegment ? new ApiError(400, text.segment.gone) : error;
    }
  }

  private async send(path: string, request: RequestInit): Promise<Response> {
    try {
      return await send(path, request);
    } catch (error) {
      if (error instanceof ApiError && error.status === 401) this.onUnauthorized();
      throw error;
    }
  }
}

const jsonRequest = (method: "POST" | "PUT" | "PATCH", body: object, accept = "application/json"): RequestInit => ({
  method,
  headers: { "Content-Type": "application/json", Accept: accept },
  body: JSON.stringify(body),
});

async function send(path: string, request: RequestInit = {}): Promise<Response> {
  let response: Response;
  try {
    response = await fetch(path, { ...request, cache: "no-store" });
  } catch (cause) {
    // A cancelled request keeps its abort error. A timeout counts as a missing response.
    if (request.signal?.aborted && request.signal.reason.name !== "TimeoutError") throw cause;
    throw new ApiError(0, text.app.noResponse);
  }
  if (response.ok) return response;
  throw await toApiError(response);
}

/** Converts an error response, using the node's message if the body has one. */
async function toApiError(response: Response): Promise<ApiError> {
  const body = await response.text();
  try {
    const { error, kind = "" } = JSON.parse(body) as { error?: unknown; kind?: string };
    if (typeof error === "string" && error) return new ApiError(response.status, error, kind);
  } catch {
    // The body is not JSON, for example a proxy's error page, so only the status is reported.
  }
  return new ApiError(response.status, text.app.failedWithStatus(`${response.status} ${response.statusText}`.trim()));
}

const pathOf = (domain: string, kind: keyof Kept | "events", id?: number): string =>
  `/api/v1/sites/${encodeURIComponent(domain)}/${kind}` + (id === undefined ? "" : "/" + id);

/** Returns the message to display for an error. */
export const errorMessage = (cause: unknown): string =>
  cause instanceof ApiError ? (text.app.problems[cause.kind] ?? cause.message) : text.app.unreadable;
