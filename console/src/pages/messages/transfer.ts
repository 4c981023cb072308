// Export and copy: both sweep over the selected records, oldest first within each partition.
import { json, request } from "../../api/client";
import { formatBytes, formatCount } from "../../lib/format";
import { path, type Query } from "../../lib/query";
import {
  type Advance,
  omissionsOf,
  queryOf,
  recordsPath,
  type Scope,
  scopeOf,
  sweep,
  withinQuota,
} from "./reading";
import type { Selection } from "./selection";

/** The browser holds the whole file of an export or an import. */
export const FILE_MAX_BYTES = 256 * 1024 * 1024;
export const WRITE_DOUBT = "Some records may have been written, and Continue would repeat them.";

const EXPORT_LIMIT = 10_000;
const CSV_HEADER_MAX_BYTES = 1024;
/** Without it, a spreadsheet reads the file in the system's legacy encoding. */
const BYTE_ORDER_MARK = "\uFEFF";

export interface Transfer {
  fraction: number;
  summary: string;
  /** A sentence for each kind of record that is left out. */
  omissions: string[];
  /** Where a transfer that can go on has stopped. */
  place?: string;
}

export interface Export extends Transfer {
  parts: BlobPart[];
}

async function withoutFirstLine(csv: Blob): Promise<Blob> {
  return csv.slice((await csv.slice(0, CSV_HEADER_MAX_BYTES).text()).indexOf("\n") + 1);
}

export async function* exportRecords(
  selection: Selection,
  format: "jsonl" | "csv",
  signal: AbortSignal,
): AsyncGenerator<Export> {
  const scope = await scopeOf(selection, signal);
  const parts: BlobPart[] = format === "csv" ? [BYTE_ORDER_MARK] : [];
  let bytes = 0;
  const steps = sweep(scope, async (ranges) => {
    const query = { ...queryOf(selection, ranges), format, limit: EXPORT_LIMIT };
    const response = await withinQuota(
      () => request("GET", recordsPath(selection.topic), { query, signal }),
      signal,
    );
    const body = await response.blob();
    const part = format === "csv" && bytes > 0 ? await withoutFirstLine(body) : body;
    const count = (name: string) => Number(response.headers.get(`Ottla-${name}`));
    parts.push(part);
    bytes += part.size;
    return {
      next: response.headers.get("Ottla-Next-Cursor") ?? "",
      remaining: count("Remaining"),
      behind_transaction: count("Behind-Transaction"),
      undecoded: count("Undecoded"),
    };
  });
  for await (const fraction of steps) {
    const isCut = bytes >= FILE_MAX_BYTES && fraction < 1;
    const cut = `All after the first ${formatBytes(FILE_MAX_BYTES)}. Narrow the export by partition, time or search.`;
    const omissions = [...omissionsOf(scope), ...(isCut ? [cut] : [])];
    yield { fraction, summary: `${formatBytes(bytes)} exported`, omissions, parts: [...parts] };
    if (isCut) {
      return;
    }
  }
}

export interface CopyOptions {
  target: string;
  /** Without it, they are kept if both topics have the same count. */
  keep_partitions?: boolean;
  keep_timestamps: boolean;
}

interface Failed {
  partition: number;
  offset: number;
  error: { message: string };
}

interface Copied extends Advance {
  copied: number;
  rejected_count: number;
  rejected: Failed[];
  stopped_at: Failed | null;
}

/** No signal ends it, because the result says what was written. */
export function copyPage(topic: string, query: Query, body: CopyOptions): Promise<Copied> {
  return json("POST", path`/topics/${topic}/copy`, { query, body, doubt: WRITE_DOUBT });
}

/** A copy that can stop, and go on at the same place. */
export class Copy {
  private scope?: Scope;
  private copied = 0;
  private rejectedCount = 0;
  private readonly rejected: string[] = [];

  constructor(
    private readonly selection: Selection,
    private readonly options: CopyOptions,
  ) {}

  async *run(signal: AbortSignal): AsyncGenerator<Transfer> {
    const { selection } = this;
    const scope = (this.scope ??= await scopeOf(selection, signal));
    const textOf = ({ partition, offset, error }: Failed) =>
      `Offset ${offset} of partition ${partition}: ${error.message}`;
    let failed: Failed | null | undefined;
    const steps = sweep(scope, async (ranges) => {
      const send = () => copyPage(selection.topic, queryOf(selection, ranges), this.options);
      const result = await withinQuota(send, signal);
      this.copied += result.copied;
      this.rejectedCount += result.rejected_count;
      this.rejected.push(...result.rejected.map(textOf));
      failed = result.stopped_at;
      return result;
    });
    for await (const fraction of steps) {
      const open = scope.ranges.find(({ from, until }) => from < until);
      const rejected = this.rejectedCount > 0 ? `, ${this.rejectedCount} rejected` : "";
      yield {
        fraction,
        summary: `${formatCount(this.copied, "record")} copied${rejected}`,
        omissions: [...omissionsOf(scope), ...this.rejected],
        place: open && `offset ${open.from} of partition ${open.partition}`,
      };
      if (failed) {
        throw new Error(textOf(failed));
      }
    }
  }
}
