// Plans of reassignments: their effect, and the state of the one that runs.
import { api } from "../../api/client";
import type { TopicPartition } from "../../api/partitions";
import type { Page } from "../../api/types";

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
  rebalance_cancelled: boolean;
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

/** The cluster's present work, whoever started it. */
export interface Run {
  balance: Balance;
  draining: number[];
  /** The partitions that are still to be reassigned. */
  remaining: number;
}

/** The balancer starts a few reassignments at a time, so only it knows the rest of its plan. */
export async function loadRun(signal: AbortSignal): Promise<Run> {
  const balance = await api.get<Balance>("/balance", { limit: 0 }, signal);
  const { total } = await api.get<Page<unknown>>("/reassignments", { limit: 1 }, signal);
  const draining = balance.brokers
    .filter(({ state }) => state === "draining")
    .map(({ broker }) => broker);
  const planned = balance.rebalancing || draining.length > 0 ? balance.partitions_left : 0;
  return { balance, draining, remaining: Math.max(planned, total, Number(balance.rebalancing)) };
}

/** "broker 3", "brokers 3, 4" */
export function nameBrokers(ids: number[]): string {
  return `${ids.length === 1 ? "broker" : "brokers"} ${ids.join(", ")}`;
}
