// The progress of one partition towards a page of records. The API reads forward only, so a lane
// that goes backward reads one window after the other, each before the last and larger.
import type { Range } from "./reading";
import type { StoredRecord } from "./record";

export const PAGE_SIZE = 50;

const WINDOW_GROWTH = 4;
/** A window with more matches than this is narrowed, because only its last ones are of use. */
const WINDOW_MATCHES_MAX = 4 * PAGE_SIZE;

export interface Lane {
  readonly partition: number;
  /** The matches, in the order in which they are shown. */
  readonly found: StoredRecord[];
  /** The range to read next. The reader moves its start. */
  readonly window: Range;
  /** The number of offsets that are not yet searched. */
  readonly unread: number;
  /** Takes this partition's records of a read, after the window's start has moved. */
  accept(records: StoredRecord[]): void;
  /** Where the next page starts, if this page shows the first `shown` matches. */
  positionAfter(shown: number): number;
}

export class ForwardLane implements Lane {
  readonly partition: number;
  readonly found: StoredRecord[] = [];

  constructor(readonly window: Range) {
    this.partition = window.partition;
  }

  get unread(): number {
    return Math.max(this.window.until - this.window.from, 0);
  }

  accept(records: StoredRecord[]): void {
    this.found.push(...records);
  }

  positionAfter(shown: number): number {
    return this.found[shown]?.offset ?? this.window.from;
  }
}

export class BackwardLane implements Lane {
  readonly partition: number;
  readonly found: StoredRecord[] = [];
  readonly window: Range;
  private readonly floor: number;
  private windowStart = 0;
  private pending: StoredRecord[] = [];

  constructor(range: Range, firstWidth: number) {
    this.partition = range.partition;
    this.floor = range.from;
    this.window = { ...range };
    this.open(range.until, firstWidth);
  }

  get unread(): number {
    return this.windowStart - this.floor + Math.max(this.window.until - this.window.from, 0);
  }

  accept(records: StoredRecord[]): void {
    const { from, until } = this.window;
    this.pending.push(...records);
    if (from >= until) {
      this.found.push(...this.pending.reverse());
      this.open(this.windowStart, (until - this.windowStart) * WINDOW_GROWTH);
    } else if (this.pending.length > WINDOW_MATCHES_MAX) {
      this.open(until, Math.ceil((until - from) / WINDOW_GROWTH));
    }
  }

  positionAfter(shown: number): number {
    const next = this.found[shown];
    return next ? next.offset + 1 : this.window.until;
  }

  private open(until: number, width: number): void {
    this.windowStart = Math.max(until - width, this.floor);
    this.window.from = this.windowStart;
    this.window.until = until;
    this.pending = [];
  }
}
