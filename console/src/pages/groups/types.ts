// The API's responses about groups.
import type { TopicPartition } from "../../api/partitions";
import { formatNumber } from "../../lib/format";

export type GroupType = "classic" | "consumer" | "share" | "streams";

export interface TotalLag {
  lag: number | null;
  /** The sum of the known partitions, if the lag of another is unknown. */
  lag_at_least?: number;
  lag_seconds: number | null;
}

export function formatLag({ lag, lag_at_least: min }: TotalLag): string {
  return min === undefined
    ? formatNumber(lag)
    : min > 0
      ? `At least ${formatNumber(min)}`
      : "Unknown";
}

export interface GroupSummary extends TotalLag {
  id: string;
  type: GroupType;
  protocol: string | null;
  state: string;
  members: number | null;
}

export interface Member {
  id: string;
  instance_id: string | null;
  client_id: string;
  host: string;
  partitions: TopicPartition[];
}

/** The open transaction at which a read_committed consumer waits. */
export interface Holder {
  transactional_id: string | null;
  producer_id: number;
  start_ms: number | null;
  client_id: string | null;
}

export interface GroupOffset extends TopicPartition {
  held_by?: Holder;
  /** The committed offset, or a share group's start offset. */
  offset: number | null;
  lag: number | null;
  lag_seconds: number | null;
}

/** An open record of a share group. */
export interface Wait extends TopicPartition {
  offset: number;
  key: string | null;
  state: "available" | "locked" | "backoff" | "dead-letter";
  deliveries: number;
  behind: number;
  oldest: boolean;
  window_full: boolean;
  at_limit: boolean;
}

/** How the records of a share group in one topic have ended. */
export interface Outcome {
  topic: string;
  accepted: number;
  filtered: number;
  rejected: number;
  given_up: number;
  skipped: number;
  deleted: number;
}

/** A range of offsets that a group has missed. */
export interface Gap {
  topic: string;
  partition: number;
  first_offset: number;
  last_offset: number;
  missed: number;
  time_ms: number;
  cause: string;
  by: string | null;
}

export interface Group extends TotalLag {
  id: string;
  type: GroupType;
  state: string;
  assignor: string | null;
  coordinator: number;
  members: Member[];
  offsets: GroupOffset[];
  outcomes?: Outcome[];
  filter?: string;
  matched?: number;
  filtered?: number;
  waits_for?: Wait[];
  /** Null if they are unknown. */
  gaps?: Gap[] | null;
  gaps_omitted?: number;
  /** False if members have more partitions than are shown. */
  complete: boolean;
}

export interface Rebalance {
  time_ms: number | null;
  reason: string | null;
}

/** The topics that the group has offsets or assignments in, sorted. */
export function topicsOf({ offsets, members }: Group): string[] {
  const partitions = [...offsets, ...members.flatMap((member) => member.partitions)];
  return [...new Set(partitions.map(({ topic }) => topic))].sort();
}
