// Client quotas: the entities that they apply to, and the limits of each.
import { api } from "../../api/client";
import { formatBytes } from "../../lib/format";

export const ENTITY_LABELS = { user: "User", client_id: "Client ID", ip: "IP address" };

export type EntityType = keyof typeof ENTITY_LABELS;

/** An empty name stands for the default of its type. */
export type Entity = Partial<Record<EntityType, string>>;

export interface Quota extends Entity {
  values: Record<string, number | undefined>;
}

export interface Limit {
  key: string;
  label: string;
  unit: string;
  format: (value: number) => string;
  /** It applies to IP addresses, and the others to users and client ids. */
  isOfAddress?: boolean;
}

const byteRate = {
  unit: "Bytes per second on each broker",
  format: (value: number) => `${formatBytes(value)}/s`,
};
const perSecond = (value: number) => `${value}/s`;

export const LIMITS: Limit[] = [
  { key: "producer_byte_rate", label: "Produce", ...byteRate },
  { key: "consumer_byte_rate", label: "Consume", ...byteRate },
  {
    key: "request_percentage",
    label: "Request time",
    unit: "Percent of one thread on each broker",
    format: (value) => `${value}%`,
  },
  {
    key: "controller_mutation_rate",
    label: "Partition changes",
    unit: "Partitions created or deleted per second",
    format: perSecond,
  },
  {
    key: "connection_creation_rate",
    label: "Connections",
    unit: "New connections per second on each broker",
    format: perSecond,
    isOfAddress: true,
  },
];

export function typesOf(entity: Entity): EntityType[] {
  return (Object.keys(ENTITY_LABELS) as EntityType[]).filter((type) => entity[type] !== undefined);
}

/** Null removes a limit, and limits that are left out stay. `create` replaces none. */
export async function changeQuota(
  { user, client_id, ip }: Entity,
  values: [key: string, value: number | null][],
  create = false,
): Promise<void> {
  await api.patch("/quotas", { user, client_id, ip, create, values: Object.fromEntries(values) });
}
