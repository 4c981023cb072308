// The client of the HTTP API. Paths are relative to /api/v1.
import { type Query, queryString } from "../lib/query";
import { login, signOut } from "./login";

export class ApiError extends Error {
  /** `status` is 0 if no response arrived. `code` is the API's, such as TOPIC_ALREADY_EXISTS. */
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
  ) {
    super(message);
  }

  get isDenied(): boolean {
    return this.status === 403;
  }

  get isNotFound(): boolean {
    return this.status === 404;
  }

  get isTransient(): boolean {
    return this.status === 0 || this.status === 429 || this.status >= 500;
  }
}

export function toError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

interface RequestOptions {
  /** Another service than the HTTP API. */
  base?: string;
  query?: Query;
  body?: unknown;
  signal?: AbortSignal;
  /** Tries this header instead of the current login. */
  authorization?: string;
}

async function errorOf(response: Response): Promise<ApiError> {
  // A proxy in front of the broker may respond with something else than the API's error.
  const body = (await response.json().catch(() => null)) as {
    error?: { code?: string; message?: string };
    message?: string;
  } | null;
  return new ApiError(
    response.status,
    body?.error?.code ?? `HTTP_${response.status}`,
    body?.error?.message ??
      body?.message ??
      `The request failed with HTTP status ${response.status}.`,
  );
}

/** Returns a successful response, and throws an ApiError for any other. */
export async function request(
  method: string,
  path: string,
  options: RequestOptions = {},
): Promise<Response> {
  // The browser would resolve such a segment, and so address another resource.
  if (/\/\.\.?($|[/?])/.test(path)) {
    throw new Error('A browser cannot use the names "." and "..". Use a Kafka client for them.');
  }
  const { base = "api/v1", query, body, signal } = options;
  const authorization = options.authorization ?? login.get().authorization;
  // With X-Requested-With, a 401 has no Basic challenge, so the browser opens no dialog.
  const headers = new Headers({ "X-Requested-With": "ottla-console" });
  if (authorization !== null) {
    headers.set("Authorization", authorization);
  }
  if (body !== undefined) {
    headers.set("Content-Type", "application/json");
  }
  let response: Response;
  try {
    response = await fetch(`${base}${path}${queryString(query)}`, {
      method,
      headers,
      signal,
      body: body === undefined ? undefined : JSON.stringify(body),
      cache: "no-store",
    });
  } catch {
    signal?.throwIfAborted();
    throw new ApiError(0, "UNREACHABLE", "The broker cannot be reached.");
  }
  if (response.ok) {
    return response;
  }
  if (response.status === 401 && authorization === login.get().authorization) {
    signOut();
  }
  throw await errorOf(response);
}

async function json<T>(method: string, path: string, options: RequestOptions): Promise<T> {
  return (await (await request(method, path, options)).json()) as T;
}

export const api = {
  get: <T>(path: string, query?: Query, signal?: AbortSignal) =>
    json<T>("GET", path, { query, signal }),
  post: <T>(path: string, body: object = {}, signal?: AbortSignal) =>
    json<T>("POST", path, { body, signal }),
  put: <T>(path: string, body: object) => json<T>("PUT", path, { body }),
  patch: <T>(path: string, body: object) => json<T>("PATCH", path, { body }),
  delete: <T>(path: string, query?: Query) => json<T>("DELETE", path, { query }),
};
