// Export and copy: both sweep over the selected records, oldest first within each partition.
import { request } from "../../api/client";
import { utf8 } from "../../lib/bytes";
import { formatBytes, formatCount } from "../../lib/format";
import { queryOf, rangesOf, read, recordsPath, sweep, withinQuota } from "./reading";
import { type NewRecord, produce, type StoredRecord } from "./record";
import type { Selection } from "./selection";

/** The file is put together in the browser. */
export const EXPORT_MAX_BYTES = 256 * 1024 * 1024;

const EXPORT_LIMIT = 10_000;
const COPY_LIMIT = 1000;
/** Below both the API's limit for a body and the default max.message.bytes. */
const BATCH_MAX_BYTES = 512 * 1024;
const CSV_HEADER_MAX_BYTES = 1024;

export interface Transfer {
  fraction: number;
  summary: string;
}

export interface Export extends Transfer {
  parts: Blob[];
  /** The size limit has ended the export. */
  isCut: boolean;
}

async function withoutFirstLine(csv: Blob): Promise<Blob> {
  return csv.slice((await csv.slice(0, CSV_HEADER_MAX_BYTES).text()).indexOf("\n") + 1);
}

export async function* exportRecords(
  selection: Selection,
  format: "jsonl" | "csv",
  signal: AbortSignal,
): AsyncGenerator<Export> {
  const parts: Blob[] = [];
  let bytes = 0;
  const steps = sweep(await rangesOf(selection, signal), async (ranges) => {
    const query = { ...queryOf(selection, ranges), format, limit: EXPORT_LIMIT };
    const response = await withinQuota(
      () => request("GET", recordsPath(selection.topic), { query, signal }),
      signal,
    );
    const body = await response.blob();
    const part = format === "csv" && parts.length > 0 ? await withoutFirstLine(body) : body;
    parts.push(part);
    bytes += part.size;
    return {
      next: response.headers.get("Ottla-Next-Cursor") ?? "",
      remaining: Number(response.headers.get("Ottla-Remaining")),
    };
  });
  for await (const fraction of steps) {
    const isCut = bytes >= EXPORT_MAX_BYTES && fraction < 1;
    yield { fraction, summary: `${formatBytes(bytes)} exported`, parts: [...parts], isCut };
    if (isCut) {
      return;
    }
  }
}

export interface CopyOptions {
  target: string;
  keepsPartition: boolean;
  keepsTimestamp: boolean;
}

export function copyOf(record: StoredRecord, options: CopyOptions): NewRecord {
  const { key, key_base64, value, value_base64, headers } = record;
  const partition = options.keepsPartition ? record.partition : undefined;
  const timestamp = options.keepsTimestamp ? record.timestamp : undefined;
  return { key, key_base64, value, value_base64, headers, partition, timestamp };
}

function* inBatches(records: NewRecord[]): Generator<NewRecord[]> {
  let batch: NewRecord[] = [];
  let bytes = 0;
  for (const record of records) {
    const size = utf8(JSON.stringify(record)).length;
    if (batch.length > 0 && bytes + size > BATCH_MAX_BYTES) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(record);
    bytes += size;
  }
  if (batch.length > 0) {
    yield batch;
  }
}

export async function* copyRecords(
  selection: Selection,
  options: CopyOptions,
  signal: AbortSignal,
): AsyncGenerator<Transfer> {
  let records: StoredRecord[] = [];
  let copied = 0;
  const steps = sweep(await rangesOf(selection, signal), async (ranges) => {
    const result = await read(selection, ranges, COPY_LIMIT, signal);
    records = result.items;
    return result;
  });
  for await (const fraction of steps) {
    const progress = () => ({ fraction, summary: `${formatCount(copied, "record")} copied` });
    for (const batch of inBatches(records.map((record) => copyOf(record, options)))) {
      const receipts = await withinQuota(() => produce(options.target, batch), signal);
      const errors = receipts.flatMap(({ error }) => error ?? []);
      copied += batch.length - errors.length;
      yield progress();
      if (errors[0]) {
        throw new Error(errors[0].message);
      }
    }
    yield progress();
  }
}
