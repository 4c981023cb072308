// Records as the API gives and takes them.
import { json } from "../../api/client";
import { fromBase64, utf8 } from "../../lib/bytes";
import { path } from "../../lib/query";

/** Bytes that are not UTF-8 are under the member that ends in _base64. */
export interface KeyValue {
  key?: string | null;
  key_base64?: string;
  value?: string | null;
  value_base64?: string;
}

export interface NewRecord extends KeyValue {
  partition?: number;
  headers?: KeyValue[];
}

/** A key or value that has a schema id: its JSON text, or why there is none. */
export interface Decoded {
  schema_id?: number;
  schema_type?: string;
  json?: string;
  error?: string;
}

/** Where a dead letter says that it failed. */
export interface Origin {
  topic: string;
  partition: number | null;
  offset: number | null;
  group: string | null;
  reason: string | null;
  /** Null if it is unknown. */
  replayed?: boolean | null;
}

export interface StoredRecord extends KeyValue {
  origin?: Origin;
  key_decoded?: Decoded;
  value_decoded?: Decoded;
  partition: number;
  offset: number;
  timestamp: number;
  headers: KeyValue[];
}

/** A key or a value: text, other bytes, or null. */
export type Payload = string | Uint8Array | null;

export function payloadOf(pair: KeyValue, part: "key" | "value"): Payload {
  const encoded = pair[`${part}_base64`];
  const text = pair[part] ?? null;
  // Small integers and schema ids start with a zero byte, and are often valid UTF-8.
  return encoded !== undefined ? fromBase64(encoded) : text?.startsWith("\0") ? utf8(text) : text;
}

export function bytesOf(payload: string | Uint8Array): Uint8Array<ArrayBuffer> {
  return new Uint8Array(typeof payload === "string" ? utf8(payload) : payload);
}

/** Identifies a record within its topic, also in the URL. */
export function idOf({ partition, offset }: Pick<StoredRecord, "partition" | "offset">): string {
  return `${partition}:${offset}`;
}

export interface Receipt {
  partition: number;
  /** Null for a delayed record. */
  offset: number | null;
  error?: { message: string };
}

/** Writes one record, and says where. A tombstone without a partition goes where its key is. */
export async function produce(
  topic: string,
  record: NewRecord,
  valueSubject?: string,
): Promise<string> {
  const find_keys = record.value === null && record.partition === undefined;
  const body = { records: [record], value_subject: valueSubject, find_keys };
  const options = { body, doubt: "The record may have been written." };
  const { items } = await json<{ items: Receipt[] }>(
    "POST",
    path`/topics/${topic}/records`,
    options,
  );
  const places = items.map(({ partition, offset, error }) => {
    if (error) {
      throw new Error(`Partition ${partition}: ${error.message}`);
    }
    return offset === null
      ? `partition ${partition}, where it gets its offset when it is due`
      : `partition ${partition} at offset ${offset}`;
  });
  return places.join(" and ");
}
