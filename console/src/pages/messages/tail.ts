// Follows the ends of a topic's partitions.
import { ApiError } from "../../api/client";
import { sleep, whenVisible } from "../../lib/timing";
import { inChunks, parseCursor, type Range, rangesOf, readOrSkip } from "./reading";
import type { StoredRecord } from "./record";
import type { Selection } from "./selection";

export const TAIL_KEPT = 200;

const POLL_MS = 500;
/** Further behind than this, the tail jumps to the end, so that it stays live. */
const BEHIND_MAX = 2000;

export interface Tail {
  /** Newest first. */
  records: StoredRecord[];
  received: number;
  skipped: number;
  /** The API's messages about the records that are left out. */
  tooLarge: string[];
  /** The last read failed, and is being repeated. */
  error?: Error;
}

/** Adds what has arrived in the ranges. Returns whether the tail is still behind. */
async function catchUp(tail: Tail, selection: Selection, ranges: Range[], signal: AbortSignal) {
  const { items, next, remaining, tooLarge } = await readOrSkip(
    selection,
    ranges,
    TAIL_KEPT,
    signal,
  );
  const positions = parseCursor(next);
  for (const range of ranges) {
    range.from = positions.get(range.partition) ?? range.from;
  }
  const arrived = items.sort((a, b) => a.timestamp - b.timestamp).reverse();
  tail.records = [...arrived, ...tail.records].slice(0, TAIL_KEPT);
  tail.received += items.length;
  tail.tooLarge = tail.tooLarge.concat(tooLarge ?? []);
  if (
    items.length > 0 &&
    remaining > BEHIND_MAX &&
    (!selection.isSearch || items.length === TAIL_KEPT)
  ) {
    const ends = await rangesOf(selection, signal);
    for (const range of ranges) {
      const end = ends.find(({ partition }) => partition === range.partition)?.until ?? range.from;
      tail.skipped += end - range.from;
      range.from = end;
    }
    return false;
  }
  return remaining > 0;
}

/** Yields once the ends are known, and after each poll. It rests while the tab is hidden. */
export async function* follow(selection: Selection, signal: AbortSignal): AsyncGenerator<Tail> {
  const ranges = (await rangesOf(selection, signal)).map(({ partition, until }) => ({
    partition,
    from: until,
    until: Number.MAX_SAFE_INTEGER,
  }));
  const tail: Tail = { records: [], received: 0, skipped: 0, tooLarge: [] };
  yield { ...tail };
  while (!signal.aborted) {
    let isBehind = false;
    try {
      for (const chunk of inChunks(ranges)) {
        isBehind = (await catchUp(tail, selection, chunk, signal)) || isBehind;
      }
      yield { ...tail };
    } catch (error) {
      if (!(error instanceof ApiError && error.isTransient)) {
        throw error;
      }
      yield { ...tail, error };
    }
    await sleep(isBehind ? 0 : POLL_MS, signal);
    await whenVisible(signal);
  }
}
