// The client of the HTTP API, with the current login. Paths are relative to /api/v1.
import type { Query } from "../lib/query";
import { login, signOut } from "./login";
import { ApiError, type RequestOptions, send } from "./send";
import { renewIfDue } from "./signOn";

export { ApiError, toError } from "./send";

/** Returns a successful response, and throws an ApiError for any other. */
export async function request(
  method: string,
  path: string,
  options: RequestOptions = {},
): Promise<Response> {
  await renewIfDue();
  const authorization = options.authorization ?? login.get().authorization;
  try {
    return await send(method, path, { ...options, authorization: authorization ?? undefined });
  } catch (error) {
    const { authorization: current, isRequired } = login.get();
    if (
      error instanceof ApiError &&
      error.status === 401 &&
      authorization === current &&
      !isRequired
    ) {
      signOut();
    }
    throw error;
  }
}

export async function json<T>(method: string, path: string, options: RequestOptions): Promise<T> {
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
