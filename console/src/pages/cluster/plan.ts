// Plans of reassignments: their effect, their start, and the memory of the one that runs.
import { api } from "../../api/client";
import type { TopicPartition } from "../../api/partitions";
import type { Cluster } from "../../api/types";
import { readStored, writeStored } from "../../lib/storage";

const STORAGE_KEY = "reassignment";

export interface Move extends TopicPartition {
  current: number[];
  replicas: number[];
  size_bytes: number | null;
}

export interface Plan {
  items: Move[];
  total: number;
  warnings?: string[];
}

export interface BalanceBroker {
  broker: number;
  rack: string | null;
  state: "up" | "cordoned" | "draining" | "down" | "dead";
  replicas: number;
  planned_replicas: number;
  size_bytes: number;
  planned_size_bytes: number;
  write_rate_bytes: number;
  disk_percent: number | null;
}

export interface BalanceMove {
  topic: string;
  partitions: number[];
  current: number[];
  replicas: number[];
  size_bytes: number;
  reason: string | null;
  state: string;
}

export interface Balance {
  self_balancing: boolean;
  paused: boolean;
  rebalancing: boolean;
  max_rate_bytes: number;
  partitions_left: number;
  to_copy_bytes: number;
  warnings: string[];
  brokers: BalanceBroker[];
  moves: BalanceMove[];
}

export interface Effect {
  added: number;
  removed: number;
  copiedBytes: number;
}

export function without(ids: number[], others: number[]): number[] {
  return ids.filter((id) => !others.includes(id));
}

/** The effect of the moves on one broker, or on all together. */
export function effectOf(moves: Move[], brokerId?: number): Effect {
  const count = (ids: number[]) => ids.filter((id) => id === (brokerId ?? id)).length;
  const effect = { added: 0, removed: 0, copiedBytes: 0 };
  for (const { current, replicas, size_bytes } of moves) {
    const added = count(without(replicas, current));
    effect.added += added;
    effect.removed += count(without(current, replicas));
    effect.copiedBytes += added * (size_bytes ?? 0);
  }
  return effect;
}

/** The cluster lists only the reassignments that remain, so the browser keeps their total. */
export interface Run {
  clusterId: string;
  /** Empty for a rebalance. */
  drained: number[];
  total: number;
  startMs: number;
}

export function storedRun(clusterId: string): Run | undefined {
  const run = JSON.parse(readStored("localStorage", STORAGE_KEY) ?? "null") as Run | null;
  return run?.clusterId === clusterId ? run : undefined;
}

export function forgetRun(): void {
  writeStored("localStorage", STORAGE_KEY, null);
}

/** The balancer starts a few reassignments at a time, so only it knows the rest of a stored run. */
export async function leftOfRun(signal: AbortSignal): Promise<number> {
  if (!readStored("localStorage", STORAGE_KEY)) {
    return 0;
  }
  const balance = await api.get<Balance>("/balance", { limit: 0 }, signal);
  return Math.max(balance.partitions_left, Number(balance.rebalancing));
}

export async function startPlan(cluster: Cluster, drained: number[], total: number): Promise<void> {
  await api.post(
    "/balance",
    drained.length > 0 ? { action: "drain", brokers: drained } : { action: "rebalance" },
  );
  const run: Run = { clusterId: cluster.id, drained, total, startMs: Date.now() };
  writeStored("localStorage", STORAGE_KEY, JSON.stringify(run));
}

/** "broker 3", "brokers 3, 4" */
export function nameBrokers(ids: number[]): string {
  return `${ids.length === 1 ? "broker" : "brokers"} ${ids.join(", ")}`;
}
