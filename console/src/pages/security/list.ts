// Shared parts of the security lists.
import { ApiError } from "../../api/client";
import { usePagedList } from "../../components/PagedList";

const POLL_MS = 5000;

/** Also returns the code of the API's error, which tells why a feature is off. */
export function useSecurityList<T>(path: string) {
  const list = usePagedList<T>(path, { pollMs: POLL_MS });
  return { list, errorCode: list.error instanceof ApiError ? list.error.code : undefined };
}
