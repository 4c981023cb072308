// The caller's rights, so that a button that ACLs would reject is disabled beforehand.
import { formatWords } from "../lib/format";
import { useLoad } from "../lib/load";
import { queryString } from "../lib/query";
import { api } from "./client";
import { login } from "./login";

const KEPT_MS = 5000;

/** Without a name, any resource of the type is enough. */
export type Right = readonly [
  operation: "READ" | "WRITE" | "CREATE" | "DELETE" | "ALTER" | "ALTER_CONFIGS",
  type: "TOPIC" | "GROUP" | "CLUSTER" | "TRANSACTIONAL_ID",
  name?: string,
];

export const ALTER_CLUSTER: Right = ["ALTER", "CLUSTER"];
export const CONFIGURE_CLUSTER: Right = ["ALTER_CONFIGS", "CLUSTER"];

// The buttons of a page share one request for each resource.
const recent = new Map<string, Promise<{ operations: string[] }>>();
login.subscribe(() => recent.clear());

function permissionsOf(query: string): Promise<{ operations: string[] }> {
  let found = recent.get(query);
  if (found === undefined) {
    found = api.get(`/permissions${query}`);
    recent.set(query, found);
    setTimeout(() => recent.delete(query), KEPT_MS);
  }
  return found;
}

/** A sentence that names the right, once the caller is known to lack it. */
export function useDenial(right: Right | undefined): string | undefined {
  const query = right && queryString({ resource_type: right[1], resource_name: right[2] });
  const { data } = useLoad(async () => (query ? permissionsOf(query) : undefined), [query]);
  if (right === undefined || data === undefined || data.operations.includes(right[0])) {
    return undefined;
  }
  const [operation, type, name] = right;
  const article = name === undefined && type !== "CLUSTER" ? "a" : "the";
  const resource = type.toLowerCase().replace("_", " ");
  return `This needs ${operation.split("_").map(formatWords).join("")} on ${article} ${resource}.`;
}
