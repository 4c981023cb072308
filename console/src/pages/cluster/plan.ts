// Plans of reassignments: their effect, their start, and the memory of the one that runs.
import { api } from "../../api/client";
import type { TopicPartition } from "../../api/partitions";
import type { Cluster } from "../../api/types";
import { readStored, writeStored } from "../../lib/storage";
import { cordon } from "./cordon";

// With the longest topic names, this many partitions still fit the API's limit of a body.
const PARTITIONS_PER_REQUEST = 2500;
const STORAGE_KEY = "reassignment";

export interface Move extends TopicPartition {
  current: number[];
  replicas: number[];
  size_bytes: number | null;
}

export interface Plan {
  items: Move[];
  total: number;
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

/** A broker that is down cannot be configured, but it can be drained. */
export function toCordon({ brokers }: Cluster, drained: number[]): number[] {
  return brokers
    .filter(({ id, state }) => drained.includes(id) && state === "up")
    .map(({ id }) => id);
}

export async function startPlan(cluster: Cluster, drained: number[], moves: Move[]): Promise<void> {
  for (const brokerId of toCordon(cluster, drained)) {
    await cordon(brokerId);
  }
  const targets = moves.map(({ topic, partition, replicas }) => ({ topic, partition, replicas }));
  for (let first = 0; first < targets.length; first += PARTITIONS_PER_REQUEST) {
    await api.post("/reassignments", {
      partitions: targets.slice(first, first + PARTITIONS_PER_REQUEST),
    });
  }
  const run: Run = { clusterId: cluster.id, drained, total: moves.length, startMs: Date.now() };
  writeStored("localStorage", STORAGE_KEY, JSON.stringify(run));
}

/** "broker 3", "brokers 3, 4" */
export function nameBrokers(ids: number[]): string {
  return `${ids.length === 1 ? "broker" : "brokers"} ${ids.join(", ")}`;
}
