// Follows the ends of a topic's partitions.
import { ApiError } from "../../api/client";
import type { Topic } from "../../api/types";
import { sleep, whenVisible } from "../../lib/timing";
import {
  cursorOf,
  inChunks,
  isChosen,
  omissionsOf,
  parseCursor,
  type Range,
  readOrSkip,
  scopeOf,
} from "./reading";
import type { StoredRecord } from "./record";
import type { Selection } from "./selection";

export const TAIL_KEPT = 200;

const POLL_MS = 500;
/** Further behind than this, the tail jumps to the last records, so that it stays live. */
const BEHIND_MAX = 2000;
const NO_END = Number.MAX_SAFE_INTEGER;

export interface Tail {
  /** Newest first, without a gap between them. */
  records: StoredRecord[];
  received: number;
  skipped: number;
  /** Where the tail began, and where it is. */
  start: string;
  cursor: string;
  /** The topic was created again, and the tail has started anew. */
  isRecreated: boolean;
  /** A sentence for each kind of record that is left out. */
  omissions: string[];
  /** The last read failed, and is being repeated. */
  error?: Error;
}

function tailAt(ranges: Range[], isRecreated: boolean): Tail {
  const start = cursorOf(ranges);
  return { records: [], received: 0, skipped: 0, start, cursor: start, isRecreated, omissions: [] };
}

async function jump(tail: Tail, selection: Selection, ranges: Range[], signal: AbortSignal) {
  for (const { partition, until } of (await scopeOf(selection, signal)).ranges) {
    const range = ranges.find((one) => one.partition === partition);
    if (range && range.from < until - TAIL_KEPT) {
      tail.skipped += until - TAIL_KEPT - range.from;
      tail.records = tail.records.filter((record) => record.partition !== partition);
      range.from = until - TAIL_KEPT;
    }
  }
}

/** Adds what has arrived in the ranges. */
async function catchUp(tail: Tail, selection: Selection, ranges: Range[], signal: AbortSignal) {
  const result = await readOrSkip(selection, ranges, TAIL_KEPT, signal);
  const { items, next, remaining } = result;
  const positions = parseCursor(next);
  for (const range of ranges) {
    range.from = positions.get(range.partition) ?? range.from;
  }
  const arrived = items.sort((a, b) => a.timestamp - b.timestamp).reverse();
  tail.records = [...arrived, ...tail.records].slice(0, TAIL_KEPT);
  tail.received += items.length;
  if (
    items.length > 0 &&
    remaining > BEHIND_MAX &&
    (!selection.isSearch || items.length === TAIL_KEPT)
  ) {
    await jump(tail, selection, ranges, signal);
  }
  return result;
}

/**
 * Yields once the ends are known, and after each poll. It rests while the tab is hidden. A
 * partition that appears in `latest` is read from its start.
 */
export async function* follow(
  selection: Selection,
  latest: { current: Topic },
  signal: AbortSignal,
): AsyncGenerator<Tail> {
  const scope = await scopeOf(selection, signal);
  let ranges = scope.ranges.map(({ partition, until }) => ({
    partition,
    from: until,
    until: NO_END,
  }));
  let tail = tailAt(ranges, false);
  let { id } = latest.current;
  const tooLarge: string[] = [];
  yield { ...tail };
  while (!signal.aborted) {
    if (latest.current.id !== id) {
      id = latest.current.id;
      ranges = [];
      tail = tailAt(ranges, true);
    }
    const known = new Set(ranges.map(({ partition }) => partition));
    scope.offline = [];
    for (const { partition, end_offset } of latest.current.partitions) {
      if (known.has(partition) || !isChosen(selection, partition)) {
        continue;
      } else if (end_offset === null) {
        scope.offline.push(partition);
      } else {
        ranges.push({ partition, from: 0, until: NO_END });
      }
    }
    let isBehind = false;
    tail.error = undefined;
    try {
      for (const chunk of inChunks(ranges)) {
        const result = await catchUp(tail, selection, chunk, signal);
        isBehind ||= result.remaining > 0;
        scope.undecoded += result.undecoded;
        tooLarge.push(...(result.tooLarge === undefined ? [] : [result.tooLarge]));
      }
    } catch (error) {
      if (!(error instanceof ApiError && (error.isTransient || error.isNotFound))) {
        throw error;
      }
      tail.error = error;
    }
    yield { ...tail, cursor: cursorOf(ranges), omissions: [...omissionsOf(scope), ...tooLarge] };
    await sleep(isBehind ? 0 : POLL_MS, signal);
    await whenVisible(signal);
  }
}
