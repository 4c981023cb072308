// The body of a Kafka request in words, with the names of its enumerated values.
import { formatWords } from "../../lib/format";

type Names = Record<string, Record<number, string | undefined> | undefined>;

const CONFIG_NAMES: Names = {
  resourceType: { 2: "topic", 4: "broker", 8: "logger", 16: "client metrics", 32: "group" },
  mechanism: { 1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512" },
  electionType: ["preferred", "unclean"],
};

const ACL_NAMES: Names = {
  resourceType: ["", "any", "topic", "group", "cluster", "transactional id", "token", "user"],
  patternType: ["", "any", "match", "literal", "prefixed"],
  permissionType: ["", "any", "deny", "allow"],
  operation: (
    " any all read write create delete alter describe cluster-action describe-configs " +
    "alter-configs idempotent-write create-tokens describe-tokens two-phase-commit"
  ).split(" "),
};

const CONFIG_OPERATIONS = ["set", "reset", "append to", "remove from"];

function describe(value: unknown, names: Names): string {
  if (Array.isArray(value)) {
    return value.map((item) => describe(item, names)).join("; ");
  }
  if (typeof value !== "object" || value === null) {
    return String(value);
  }
  const fields = value as Record<string, unknown>;
  if (typeof fields.name === "string" && ("value" in fields || "configOperation" in fields)) {
    const verb = CONFIG_OPERATIONS[Number(fields.configOperation ?? 0)] ?? "change";
    return `${verb} ${fields.name}${verb === "reset" ? "" : `=${describe(fields.value, names)}`}`;
  }
  return Object.entries(fields)
    .filter(([key, field]) => key !== "timeoutMs" && field !== null && field !== false)
    .map(([key, field]) => {
      const kind = key.replace(/Filter$/, "").replace("resourcePattern", "pattern");
      const name = typeof field === "number" ? names[kind]?.[field] : undefined;
      return [formatWords(kind).toLowerCase(), name ?? describe(field, names)];
    })
    .filter(([, text]) => text !== "")
    .map((words) => words.join(" "))
    .join(", ");
}

export function describeRequest(api: string, request: object): string {
  return describe(request, api.endsWith("Acls") ? ACL_NAMES : CONFIG_NAMES);
}
