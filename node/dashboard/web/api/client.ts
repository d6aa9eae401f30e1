// Requests to the node that served this page. The browser adds the cookie that signs it in.

import { text } from "../text";
import type { Forecast, ForecastQuery } from "./forecast";
import type { Erasure, Look, Ring, Status } from "./ring";
import { Seen } from "./seen";
import type { Account, Answer, Kept, Query, Secret, Sites } from "./types";

/** An answer that is not the wanted one, or none at all (`status` 0). */
export class ApiError extends Error {
  constructor(
    readonly status: number,
    message: string,
    /** What the node calls this sort of error. */
    readonly kind = "",
  ) {
    super(message);
  }
}

export const signIn = (secret: Secret): Promise<Response> => send("/api/v1/sign-in", written("POST", secret));

export const signOut = (): Promise<Response> => send("/api/v1/session", { method: "DELETE" });

/** Who is signed in. */
export const account = async (): Promise<Account> => (await send("/api/v1/session")).json() as Promise<Account>;

export class Client {
  private readonly seen = new Seen();

  constructor(
    readonly account: Account,
    /** Called whenever the node says that nobody is signed in. */
    private readonly onRefused: () => void,
  ) {}

  /** Others read the same page and are offered no changes. */
  get canEdit(): boolean {
    return this.account.scope === "admin";
  }

  /** Who may do everything everywhere, looks after the ring. */
  get isOperator(): boolean {
    return this.canEdit && this.account.site === null;
  }

  has(feature: "forecast" | "mail"): boolean {
    return this.account.features?.includes(feature) ?? false;
  }

  /** How the ring is. */
  async ring(signal: AbortSignal): Promise<Look> {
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

  /** Adds a record, or changes the one of that id; gives it as it is kept. */
  async save<Kind extends keyof Kept>(domain: string, kind: Kind, record: object, id?: number): Promise<Kept[Kind]> {
    const request = id === undefined ? written("POST", record) : written("PUT", record);
    return (await this.send(pathOf(domain, kind, id), request)).json() as Promise<Kept[Kind]>;
  }

  /** Changes some fields of a record. */
  async change<Kind extends keyof Kept>(domain: string, kind: Kind, id: number, fields: object): Promise<Kept[Kind]> {
    return (await this.send(pathOf(domain, kind, id), written("PATCH", fields))).json() as Promise<Kept[Kind]>;
  }

  async remove(domain: string, kind: keyof Kept, id: number): Promise<void> {
    await this.send(pathOf(domain, kind, id), { method: "DELETE" });
  }

  async query(query: Query, signal: AbortSignal): Promise<Answer> {
    const answer = (await (await this.ask(query, "application/json", signal)).json()) as Answer;
    this.seen.remember(query, answer);
    return answer;
  }

  async forecast(query: ForecastQuery, signal: AbortSignal): Promise<Forecast> {
    return (await this.send("/api/v1/forecast", { ...written("POST", query), signal })).json() as Promise<Forecast>;
  }

  /** The same rows as a table for spreadsheets. */
  async csv(query: Query): Promise<string> {
    return (await this.ask(query, "text/csv", null)).text();
  }

  /** All events of these days as such a table. One that breaks off is an error. */
  async events(domain: string, range: Query["date_range"]): Promise<Blob> {
    return (await this.send(`${pathOf(domain, "events")}?range=${range}`, { headers: { Accept: "text/csv" } })).blob();
  }

  private async ask(query: Query, accept: string, signal: AbortSignal | null): Promise<Response> {
    const post = (query: Query): Promise<Response> => this.send("/api/v2/query", { ...written("POST", query, accept), signal });
    const isRefused = (error: unknown): boolean => error instanceof ApiError && error.status === 400;
    try {
      return await post(this.seen.of(query)).catch((error) => {
        if (isRefused(error) && this.seen.forget(query)) return post(query);
        throw error;
      });
    } catch (error) {
      // An address outlives the segment that it names.
      const namesSegment = JSON.stringify(query.filters ?? []).includes('"segment"');
      throw isRefused(error) && namesSegment ? new ApiError(400, text.segment.gone) : error;
    }
  }

  private async send(path: string, request: RequestInit): Promise<Response> {
    try {
      return await send(path, request);
    } catch (error) {
      if (error instanceof ApiError && error.status === 401) this.onRefused();
      throw error;
    }
  }
}

const written = (method: "POST" | "PUT" | "PATCH", body: object, accept = "application/json"): RequestInit => ({
  method,
  headers: { "Content-Type": "application/json", Accept: accept },
  body: JSON.stringify(body),
});

async function send(path: string, request: RequestInit = {}): Promise<Response> {
  let response: Response;
  try {
    response = await fetch(path, { ...request, cache: "no-store" });
  } catch (cause) {
    // Who gave up wants no excuse; who waited long enough has had no answer.
    if (request.signal?.aborted && request.signal.reason.name !== "TimeoutError") throw cause;
    throw new ApiError(0, text.app.nodeIsSilent);
  }
  if (response.ok) return response;
  throw await refusal(response);
}

/** The node's own words about what went wrong, if it said any. */
async function refusal(response: Response): Promise<ApiError> {
  const body = await response.text();
  try {
    const { error, kind = "" } = JSON.parse(body) as { error?: unknown; kind?: string };
    if (typeof error === "string" && error) return new ApiError(response.status, error, kind);
  } catch {
    // Not JSON, for example a proxy's own error page: the status has to do.
  }
  return new ApiError(response.status, text.app.answered(`${response.status} ${response.statusText}`.trim()));
}

const pathOf = (domain: string, kind: keyof Kept | "events", id?: number): string =>
  `/api/v1/sites/${encodeURIComponent(domain)}/${kind}` + (id === undefined ? "" : "/" + id);

/** What went wrong, for people. */
export const problem = (cause: unknown): string =>
  cause instanceof ApiError ? (text.app.problems[cause.kind] ?? cause.message) : text.app.unreadable;
