// Requests to the node that served this page, and the messages for their errors.

import { basePath } from "../model/base_path";
import { errorText } from "../text/errors";
import { language } from "../text/language";
import type { ErrorBody, ErrorCode } from "./generated";

/** An error response, or a request that got no response (`status` 0). */
export class ApiError extends Error {
  constructor(
    readonly status: number,
    message: string,
    /** The error kind from the response body, such as `conflict`. */
    readonly kind = "",
    readonly code: ErrorCode | null = null,
  ) {
    super(message);
  }
}

/** Returns an error whose message is displayed unchanged. */
export const invalid = (message: string): ApiError => new ApiError(400, message);

export const hasStatus = (error: unknown, ...statuses: number[]): boolean => error instanceof ApiError && statuses.includes(error.status);

export const hasCode = (error: unknown, code: ErrorCode): boolean => error instanceof ApiError && error.code === code;

export type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE";

export interface RequestOptions {
  /** A value to send as JSON. */
  body?: object;
  /** Query parameters. Empty and absent values are omitted. */
  query?: Record<string, string | number | boolean | null | undefined>;
  signal?: AbortSignal;
}

export type Transport = (path: string, request: RequestInit) => Promise<Response>;

/** Sends a request and parses its JSON response. A response without a body yields `undefined`. */
export async function request<Result = void>(
  method: Method,
  path: string,
  { body, query = {}, signal }: RequestOptions = {},
  transport: Transport = send,
): Promise<Result> {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) if (value != null && value !== "") parameters.set(name, String(value));
  const search = parameters.toString();
  const response = await transport(path + (search && "?" + search), {
    method,
    signal: signal ?? null,
    ...(body && jsonRequest(method, body)),
  });
  const content = await response.text();
  return (content ? JSON.parse(content) : undefined) as Result;
}

export const jsonRequest = (method: Method, body: object, accept = "application/json"): RequestInit => ({
  method,
  headers: { "Content-Type": "application/json", Accept: accept },
  body: JSON.stringify(body),
});

/** Sends a request with the session cookie. Fails with an `ApiError` unless the status is 2xx. */
export async function send(path: string, request: RequestInit = {}): Promise<Response> {
  let response: Response;
  try {
    response = await fetch(basePath + path, { ...request, cache: "no-store" });
  } catch (cause) {
    // A cancelled request keeps its abort error. A timeout counts as a missing response.
    if (request.signal?.aborted && request.signal.reason.name !== "TimeoutError") throw cause;
    throw new ApiError(0, errorText.noResponse);
  }
  if (response.ok) return response;
  throw await toApiError(response);
}

/** Becomes true when a proxy has asked for its own credentials. */
let needsProxyLogin = false;

/**
 * Returns a transport that authenticates with `key`, and neither uses nor changes the session.
 *
 * Omitting the cookies also omits a proxy's password. Behind such a proxy, the key goes into `X-Ringtail-Key`, which makes the node ignore
 * the cookies. That header is not the default, because older nodes do not know it.
 */
export const withoutCookies =
  (key: string): Transport =>
  async (path, request) => {
    const sendWith = (name: string, value: string, credentials: RequestCredentials): Promise<Response> => {
      const headers = new Headers(request.headers);
      headers.set(name, value);
      return send(path, { ...request, headers, credentials });
    };
    if (!needsProxyLogin) {
      try {
        return await sendWith("Authorization", "Bearer " + key, "omit");
      } catch (error) {
        // The node's own errors have a kind.
        if (!(error instanceof ApiError && error.status === 401 && !error.kind)) throw error;
        needsProxyLogin = true;
      }
    }
    return sendWith("X-Ringtail-Key", key, "same-origin");
  };

/** Converts an error response, using the node's message if the body has one. */
async function toApiError(response: Response): Promise<ApiError> {
  const body = await response.text();
  try {
    const { error, kind, code } = JSON.parse(body) as Partial<ErrorBody>;
    if (typeof error === "string" && error) return new ApiError(response.status, error, kind, code);
  } catch {
    // The body is not JSON, for example a proxy's error page, so only the status is reported.
  }
  return new ApiError(response.status, errorText.failedWithStatus(`${response.status} ${response.statusText}`.trim()));
}

/** The kinds of errors whose message describes the invalid input. */
const validationKinds = ["invalid_request", "conflict", "too_large"];

const describesInput = (cause: unknown): cause is ApiError =>
  cause instanceof ApiError && !cause.code && validationKinds.includes(cause.kind);

const isForOperators = (message: string): boolean => /\b(node|ring|beacon)s?\b/.test(message);

/** Returns a message from the node, or a general one if it is meant for operators. */
export const merchantMessage = (message: string): string => (isForOperators(message) ? errorText.forOperators : message);

/** Returns the node's English description of invalid input, unless the error has a code or the text is meant for operators. */
export const errorDetail = (cause: unknown): string | null =>
  describesInput(cause) && !isForOperators(cause.message) ? cause.message : null;

/** Returns the message to display for an error, in the page's language. */
export function errorMessage(cause: unknown): string {
  if (!(cause instanceof ApiError)) return errorText.unreadable;
  if (!cause.code && validationKinds.includes(cause.kind) && isForOperators(cause.message)) return errorText.forOperators;
  const kinds: Record<string, string> = errorText.kinds;
  const detail = language === "en" ? errorDetail(cause) : null;
  return (cause.code && errorText.codes[cause.code]) ?? detail ?? kinds[cause.kind] ?? cause.message;
}
