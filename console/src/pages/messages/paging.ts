// Collects one page of records from several partitions, merged by timestamp.
import { BackwardLane, ForwardLane, type Lane, PAGE_SIZE } from "./lane";
import {
  advance,
  cursorOf,
  omissionsOf,
  parseCursor,
  PARTITIONS_PER_READ,
  type Range,
  readOrSkip,
  scopeOf,
} from "./reading";
import type { StoredRecord } from "./record";
import type { Selection } from "./selection";

const READ_LIMIT = 4 * PAGE_SIZE;
const FIRST_SEARCH_WINDOW = 1000;

export interface RecordPage {
  records: StoredRecord[];
  /** The cursor of the following page, if there may be one. */
  next: string | undefined;
  /** The cursor of the records before the selection's start, if there are any. */
  older: string | undefined;
  /** How much of the partitions has been searched, from 0 to 1. */
  fraction: number;
  /** Counted by offsets, so it includes gaps such as those of compaction. */
  scannedRecords: number;
  scannedBytes: number;
  /** A sentence for each kind of record that is left out. */
  omissions: string[];
}

interface Head {
  lane: Lane;
  /** How many of its matches are on the page. */
  shown: number;
}

/** Each partition keeps the order of its offsets, even where its timestamps disagree. */
function merge(lanes: Lane[], isBackward: boolean): { records: StoredRecord[]; heads: Head[] } {
  const heads = lanes.map((lane) => ({ lane, shown: 0 }));
  const records: StoredRecord[] = [];
  const rank = ({ timestamp }: StoredRecord) => (isBackward ? -timestamp : timestamp);
  while (records.length < PAGE_SIZE) {
    let best: { head: Head; record: StoredRecord } | undefined;
    for (const head of heads) {
      const record = head.lane.found[head.shown];
      if (record && (!best || rank(record) < rank(best.record))) {
        best = { head, record };
      }
    }
    if (!best) {
      break;
    }
    records.push(best.record);
    best.head.shown++;
  }
  return { records, heads };
}

function lanesOf(ranges: Range[], selection: Selection, cursor: string): Lane[] {
  const positions = parseCursor(cursor);
  const width = selection.isSearch ? FIRST_SEARCH_WINDOW : Math.ceil(PAGE_SIZE / ranges.length) + 1;
  return ranges.map(({ partition, from, until }) => {
    const position = positions.get(partition);
    return selection.start === "newest"
      ? new BackwardLane({ partition, from, until: Math.min(position ?? until, until) }, width)
      : new ForwardLane({ partition, from: Math.max(position ?? from, from), until });
  });
}

/** Yields the page as it stands after each read. The last one is complete. */
export async function* readPage(
  selection: Selection,
  cursor: string,
  signal: AbortSignal,
): AsyncGenerator<RecordPage> {
  const scope = await scopeOf(selection, signal);
  const lanes = lanesOf(scope.ranges, selection, cursor);
  const unread = () => lanes.reduce((sum, lane) => sum + lane.unread, 0);
  const total = unread();
  let scannedBytes = 0;
  const tooLarge = new Set<string>();
  for (;;) {
    const { records, heads } = merge(lanes, selection.start === "newest");
    const hasMore = heads.some(({ lane, shown }) => shown < lane.found.length || lane.unread > 0);
    const next = heads.map(({ lane, shown }) => `${lane.partition}:${lane.positionAfter(shown)}`);
    const scannedRecords = total - unread();
    const fraction = total === 0 ? 1 : scannedRecords / total;
    yield {
      records,
      next: hasMore ? next.join() : undefined,
      older: scope.hasOlder ? cursorOf(scope.ranges) : undefined,
      fraction,
      scannedRecords,
      scannedBytes,
      omissions: [...omissionsOf(scope), ...tooLarge],
    };

    // A lane whose matches are all on the page may have more that belong there.
    const open = heads
      .filter(({ lane, shown }) => shown === lane.found.length && lane.unread > 0)
      .map(({ lane }) => lane)
      .slice(0, PARTITIONS_PER_READ);
    if (open.length === 0) {
      return;
    }
    const windows = open.map((lane) => lane.window);
    const result = await readOrSkip(selection, windows, READ_LIMIT, signal);
    advance(windows, result);
    for (const lane of open) {
      lane.accept(result.items.filter(({ partition }) => partition === lane.partition));
    }
    scannedBytes += result.scanned_bytes;
    scope.undecoded += result.undecoded;
    if (result.tooLarge !== undefined) {
      tooLarge.add(result.tooLarge);
    }
  }
}
