// Single reads of the records API, which paging, the live tail, export and copy are loops of.
import { api, ApiError } from "../../api/client";
import type { Topic } from "../../api/types";
import { formatCount } from "../../lib/format";
import { path, type Query } from "../../lib/query";
import { sleep } from "../../lib/timing";
import type { StoredRecord } from "./record";
import type { Selection } from "./selection";

/** Keeps the URL of a request within the broker's limit. */
export const PARTITIONS_PER_READ = 100;
const THROTTLED_PAUSE_MS = 1000;

/** The offsets of a partition from `from` up to, but without, `until`. */
export interface Range {
  partition: number;
  from: number;
  until: number;
}

/** How far a read or a copy has come. */
export interface Advance {
  next: string;
  /** 0 when nothing more can be read now. */
  remaining: number;
  /** Further offsets, which an open transaction hides. */
  behind_transaction: number;
  /** Values that the search could not decode. */
  undecoded: number;
}

export interface ReadResult extends Advance {
  items: StoredRecord[];
  scanned_bytes: number;
}

/** The unread ranges of a selection, and its omissions. */
export interface Scope {
  ranges: Range[];
  /** The size of the ranges at first. */
  total: number;
  /** The selection starts behind the first record of a partition. */
  hasOlder: boolean;
  offline: number[];
  hidden: number;
  undecoded: number;
}

/** A sentence for each kind of record that is left out. */
export function omissionsOf({ offline, hidden, undecoded }: Scope): string[] {
  return [
    offline.length > 0 &&
      `The records of ${formatCount(offline.length, "offline partition")}: ${offline.join(", ")}.`,
    hidden > 0 && `Up to ${formatCount(hidden, "record")} behind an open transaction.`,
    undecoded > 0 &&
      `${formatCount(undecoded, "value")} with a schema id that the search cannot decode.`,
  ].filter((sentence) => sentence !== false);
}

export function cursorOf(ranges: Range[]): string {
  return ranges.map(({ partition, from }) => `${partition}:${from}`).join();
}

/** A cursor has an offset for each partition, as in "0:12,1:40". */
export function parseCursor(cursor: string): Map<number, number> {
  const pairs = [...cursor.matchAll(/(\d+):(\d+)/g)];
  return new Map(pairs.map(([, partition, offset]) => [Number(partition), Number(offset)]));
}

export function inChunks<T>(items: T[]): T[][] {
  return Array.from({ length: Math.ceil(items.length / PARTITIONS_PER_READ) }, (_, index) =>
    items.slice(index * PARTITIONS_PER_READ, (index + 1) * PARTITIONS_PER_READ),
  );
}

export function sizeOf(ranges: Range[]): number {
  return ranges.reduce((sum, { from, until }) => sum + Math.max(until - from, 0), 0);
}

export function recordsPath(topic: string): string {
  return path`/topics/${topic}/records`;
}

/** The query that reads the matching records of some ranges. */
export function queryOf(selection: Selection, ranges: Range[]): Query {
  return {
    ...selection.conditions,
    ignore_case: selection.ignoresCase || undefined,
    decode: true,
    isolation: selection.uncommitted ? "read_uncommitted" : undefined,
    partition: ranges.map(({ partition }) => partition).join(),
    cursor: cursorOf(ranges),
    until: ranges.map(({ partition, until }) => `${partition}:${until}`).join(),
  };
}

/** Moves the start of each range past what a read has covered. */
export function advance(ranges: Range[], { next, remaining }: Advance): void {
  const positions = parseCursor(next);
  for (const range of ranges) {
    const position = positions.get(range.partition) ?? range.from;
    range.from = remaining === 0 ? range.until : Math.min(position, range.until);
  }
}

/** Repeats a request while a quota rejects it. Such a request has had no effect. */
export async function withinQuota<T>(send: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (;;) {
    try {
      return await send();
    } catch (error) {
      if (!(error instanceof ApiError && error.status === 429)) {
        throw error;
      }
    }
    await sleep(THROTTLED_PAUSE_MS, signal);
    signal.throwIfAborted();
  }
}

/** A read for display. It steps over a record that is too large for the API, and names it. */
export async function readOrSkip(
  selection: Selection,
  ranges: Range[],
  limit: number,
  signal: AbortSignal,
): Promise<ReadResult & { tooLarge?: string }> {
  const query = { ...queryOf(selection, ranges), limit, replayed: true };
  try {
    return await withinQuota(() => api.get(recordsPath(selection.topic), query, signal), signal);
  } catch (error) {
    const message = error instanceof ApiError && error.status === 413 ? error.message : "";
    const place = /offset (\d+) of partition (\d+)/.exec(message);
    if (place === null) {
      throw error;
    }
    // A read fails like this only if it has found nothing before the record.
    const next = `${Number(place[2])}:${Number(place[1]) + 1}`;
    const rest = { next, remaining: 1, behind_transaction: 0, undecoded: 0 };
    return { ...rest, items: [], scanned_bytes: 0, tooLarge: message };
  }
}

/** The first offset of each range's partition from that time on. */
async function offsetsAt(topic: string, ranges: Range[], timestamp: number, signal: AbortSignal) {
  const partition = ranges.map((range) => range.partition).join();
  const query = { partition, timestamp, limit: 1, isolation: "read_uncommitted" };
  const { items, next } = await api.get<ReadResult>(recordsPath(topic), query, signal);
  const positions = parseCursor(next);
  for (const record of items) {
    positions.set(record.partition, record.offset);
  }
  return positions;
}

async function narrowByTime({ topic, at, to }: Selection, ranges: Range[], signal: AbortSignal) {
  const starts = await offsetsAt(topic, ranges, at, signal);
  const ends = to === undefined ? undefined : await offsetsAt(topic, ranges, to, signal);
  for (const range of ranges) {
    range.from = starts.get(range.partition) ?? range.until;
    range.until = Math.min(ends?.get(range.partition) ?? range.until, range.until);
  }
}

export function isChosen(selection: Selection, partition: number): boolean {
  return ["", String(partition)].includes(selection.partition);
}

/** The selected offset range of each partition that has a leader, up to its end offset. */
export async function scopeOf(selection: Selection, signal: AbortSignal): Promise<Scope> {
  const { topic, start, at, to = Infinity } = selection;
  const { partitions } = await api.get<Topic>(path`/topics/${topic}`, {}, signal);
  const chosen = partitions.filter(({ partition }) => isChosen(selection, partition));
  if (chosen.length === 0) {
    throw new Error(`The topic has no partition ${selection.partition}.`);
  }
  const [min, max] = start === "offset" ? [at, to] : [0, Infinity];
  const ranges: (Range & { first: number })[] = [];
  const offline: number[] = [];
  for (const { partition, start_offset: first, end_offset: end } of chosen) {
    if (first === null || end === null) {
      offline.push(partition);
    } else {
      ranges.push({ partition, first, from: Math.max(first, min), until: Math.min(end, max) });
    }
  }
  for (const chunk of start === "time" ? inChunks(ranges) : []) {
    await narrowByTime(selection, chunk, signal);
  }
  const hasOlder = ranges.some(({ first, from }) => first < from);
  return { ranges, total: sizeOf(ranges), hasOlder, offline, hidden: 0, undecoded: 0 };
}

/**
 * Calls `step` until the scope is read to its end, and yields the fraction done at first and after
 * each call. `step` reads a piece of the ranges that it gets.
 */
export async function* sweep(
  scope: Scope,
  step: (open: Range[]) => Promise<Advance>,
): AsyncGenerator<number> {
  const { ranges, total } = scope;
  while (sizeOf(ranges) > 0) {
    yield 1 - sizeOf(ranges) / total;
    const open = ranges.filter(({ from, until }) => from < until).slice(0, PARTITIONS_PER_READ);
    const result = await step(open);
    advance(open, result);
    scope.hidden += result.remaining === 0 ? result.behind_transaction : 0;
    scope.undecoded += result.undecoded;
  }
  yield 1;
}
