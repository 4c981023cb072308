// Shared parts of the security lists.
import { ApiError } from "../../api/client";
import { usePagedList } from "../../components/PagedList";
import type { Query } from "../../lib/query";

const POLL_MS = 5000;

/** Also returns the code of the API's error, which tells why a feature is off. */
export function useSecurityList<T>(path: string, query?: Query) {
  const list = usePagedList<T>(path, { query, pollMs: POLL_MS });
  return { list, errorCode: list.error instanceof ApiError ? list.error.code : undefined };
}
