// ACLs, and the operations that Kafka defines for each type of resource.
const CONFIGS = ["DESCRIBE_CONFIGS", "ALTER_CONFIGS"];

export const RESOURCES = {
  TOPIC: {
    label: "Topic",
    operations: ["READ", "WRITE", "DESCRIBE", "CREATE", "DELETE", "ALTER", ...CONFIGS],
  },
  GROUP: { label: "Group", operations: ["READ", "DESCRIBE", "DELETE", ...CONFIGS] },
  CLUSTER: {
    label: "Cluster",
    operations: ["DESCRIBE", "CREATE", "ALTER", ...CONFIGS, "CLUSTER_ACTION", "IDEMPOTENT_WRITE"],
  },
  TRANSACTIONAL_ID: {
    label: "Transactional ID",
    operations: ["WRITE", "DESCRIBE", "TWO_PHASE_COMMIT"],
  },
  DELEGATION_TOKEN: { label: "Delegation token", operations: ["DESCRIBE"] },
  USER: { label: "User", operations: ["CREATE_TOKENS", "DESCRIBE_TOKENS"] },
};

export type ResourceType = keyof typeof RESOURCES;

export interface Acl {
  principal: string;
  host: string;
  permission: "ALLOW" | "DENY";
  operation: string;
  resource_type: ResourceType;
  resource_name: string;
  pattern_type: "LITERAL" | "PREFIXED";
}

/** DescribeConfigs for DESCRIBE_CONFIGS, as Kafka's tools and documentation write it. */
export function operationName(operation: string): string {
  return operation
    .split("_")
    .map((word) => word.charAt(0) + word.slice(1).toLowerCase())
    .join("");
}

export const PATTERNS = [
  { value: "LITERAL", label: "Exact name" },
  { value: "PREFIXED", label: "Prefix" },
] as const;

/** A bare name stands for a user. */
export function principalOf(text: string): string {
  return text.includes(":") ? text : `User:${text}`;
}
