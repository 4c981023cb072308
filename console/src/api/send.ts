// One HTTP request to the broker, and its errors.
import { type Query, queryString } from "../lib/query";

export class ApiError extends Error {
  /** `status` is 0 if no response arrived. `code` is the API's, such as TOPIC_ALREADY_EXISTS. */
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
    /** The losses for which the change was rejected. */
    readonly losses?: string[],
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

export interface RequestOptions {
  /** Another service than the HTTP API. */
  base?: string;
  query?: Query;
  /** A string is sent as it is. */
  body?: unknown;
  /** The sentence for a request that may have had its effect although no response arrives. */
  doubt?: string;
  signal?: AbortSignal;
  /** The header; `request` takes the current login's without it. */
  authorization?: string;
}

async function errorOf(response: Response): Promise<ApiError> {
  // A proxy in front of the broker may respond with something else than the API's error.
  const body = (await response.json().catch(() => null)) as {
    error?: { code?: string; message?: string };
    message?: string;
    losses?: string[];
  } | null;
  return new ApiError(
    response.status,
    body?.error?.code ?? `HTTP_${response.status}`,
    body?.error?.message ??
      body?.message ??
      `The request failed with HTTP status ${response.status}.`,
    body?.losses,
  );
}

/** Returns a successful response, and throws an ApiError for any other. */
export async function send(
  method: string,
  path: string,
  options: RequestOptions = {},
): Promise<Response> {
  // The browser would resolve such a segment, and so address another resource.
  if (/\/\.\.?($|[/?])/.test(path)) {
    throw new Error('A browser cannot use the names "." and "..". Use a Kafka client for them.');
  }
  const { base = "api/v1", query, body, signal, authorization } = options;
  // With X-Requested-With, a 401 has no Basic challenge, so the browser opens no dialog.
  const headers = new Headers({ "X-Requested-With": "ottla-console" });
  if (authorization !== undefined) {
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
      body: typeof body === "string" ? body : JSON.stringify(body),
      cache: "no-store",
    });
  } catch {
    signal?.throwIfAborted();
    const { doubt = "The change may have been made." } = options;
    const isRead = method === "GET" || (body as { dry_run?: boolean } | undefined)?.dry_run;
    const message = isRead ? "The broker cannot be reached." : `No response arrived. ${doubt}`;
    throw new ApiError(0, "UNREACHABLE", message);
  }
  if (response.ok) {
    return response;
  }
  throw await errorOf(response);
}
