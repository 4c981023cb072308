// Single reads of the records API, which paging, the live tail, export and copy are loops of.
import { api, ApiError } from "../../api/client";
import type { Topic } from "../../api/types";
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

export interface ReadResult {
  items: StoredRecord[];
  next: string;
  /** 0 when nothing more can be read now; an open transaction may hold back the rest. */
  remaining: number;
  scanned_bytes: number;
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
    cursor: ranges.map(({ partition, from }) => `${partition}:${from}`).join(),
    until: ranges.map(({ partition, until }) => `${partition}:${until}`).join(),
  };
}

/** Moves the start of each range past what a read has covered. */
export function advance(
  ranges: Range[],
  { next, remaining }: Pick<ReadResult, "next" | "remaining">,
): void {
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

export function read(
  selection: Selection,
  ranges: Range[],
  limit: number,
  signal: AbortSignal,
): Promise<ReadResult> {
  const query = { ...queryOf(selection, ranges), limit };
  return withinQuota(() => api.get(recordsPath(selection.topic), query, signal), signal);
}

/** A read for display. It steps over a record that is too large for the API, and names it. */
export async function readOrSkip(
  ...parameters: Parameters<typeof read>
): Promise<ReadResult & { tooLarge?: string }> {
  try {
    return await read(...parameters);
  } catch (error) {
    const message = error instanceof ApiError && error.status === 413 ? error.message : "";
    const place = /offset (\d+) of partition (\d+)/.exec(message);
    if (place === null) {
      throw error;
    }
    // A read fails like this only if it has found nothing before the record.
    const next = `${Number(place[2])}:${Number(place[1]) + 1}`;
    return { items: [], next, remaining: 1, scanned_bytes: 0, tooLarge: message };
  }
}

async function seekTime(topic: string, ranges: Range[], timestamp: number, signal: AbortSignal) {
  const partition = ranges.map((range) => range.partition).join();
  const query = { partition, timestamp, limit: 1, isolation: "read_uncommitted" };
  const { items, next } = await api.get<ReadResult>(recordsPath(topic), query, signal);
  const positions = parseCursor(next);
  for (const record of items) {
    positions.set(record.partition, record.offset);
  }
  for (const range of ranges) {
    range.from = positions.get(range.partition) ?? range.until;
  }
}

/** The selected offset range of each partition that has a leader, up to its end offset. */
export async function rangesOf(selection: Selection, signal: AbortSignal): Promise<Range[]> {
  const { topic, start, at } = selection;
  const { partitions } = await api.get<Topic>(path`/topics/${topic}`, {}, signal);
  const chosen = partitions.filter(({ partition }) =>
    ["", String(partition)].includes(selection.partition),
  );
  if (chosen.length === 0) {
    throw new Error(`The topic has no partition ${selection.partition}.`);
  }
  const ranges = chosen.flatMap(({ partition, start_offset, end_offset }) =>
    start_offset === null || end_offset === null
      ? []
      : [
          {
            partition,
            from: Math.max(start_offset, start === "offset" ? at : 0),
            until: end_offset,
          },
        ],
  );
  for (const chunk of start === "time" ? inChunks(ranges) : []) {
    await seekTime(topic, chunk, at, signal);
  }
  return ranges;
}

/**
 * Calls `step` until the ranges are read to their ends, and yields the fraction done after each
 * call. `step` reads a piece of the ranges that it gets.
 */
export async function* sweep(
  ranges: Range[],
  step: (open: Range[]) => Promise<Pick<ReadResult, "next" | "remaining">>,
): AsyncGenerator<number> {
  const total = sizeOf(ranges);
  while (sizeOf(ranges) > 0) {
    const open = ranges.filter(({ from, until }) => from < until).slice(0, PARTITIONS_PER_READ);
    advance(open, await step(open));
    yield 1 - sizeOf(ranges) / total;
  }
}
