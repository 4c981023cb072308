// Binary keys and values that have no schema id, as JSON. Bytes can fit a format by chance.
import { decode } from "@msgpack/msgpack";
import { bytesOf, payloadOf, type StoredRecord } from "./record";
import { hexOf } from "./render";

const BYTES_MAX = 64 * 1024;
const DEPTH_MAX = 16;
const CONTROL = /[^\t\n\r -\uffff]/;
const FIELD_NUMBER_MAX = 2 ** 29 - 1;

export interface Guess {
  format: string;
  json: string;
}

/** Throws at the end of the bytes. */
class Reader {
  at = 0;
  constructor(readonly bytes: Uint8Array) {}

  take(count: number): Uint8Array {
    if (count < 0 || count > this.bytes.length - this.at) {
      throw new RangeError("truncated");
    }
    this.at += count;
    return this.bytes.subarray(this.at - count, this.at);
  }

  /** Signed and big-endian. */
  integer(size: number): bigint {
    const bits = this.take(size).reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
    return BigInt.asIntN(8 * size, bits);
  }

  varint(): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const [byte = 0] = this.take(1);
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) {
        return value;
      }
    }
    throw new RangeError("too long");
  }

  /** A string of Kafka's protocol. */
  text(isCompact = false): string | null {
    const length = Number(isCompact ? this.varint() - 1n : this.integer(2));
    return length === -1 ? null : new TextDecoder().decode(this.take(length));
  }
}

function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

function lengthDelimited(bytes: Uint8Array, depth: number): unknown {
  const text = attempt(() => new TextDecoder("utf-8", { fatal: true }).decode(bytes));
  if (text !== undefined && !CONTROL.test(text)) {
    return text;
  }
  return (depth < DEPTH_MAX ? attempt(() => protobuf(bytes, depth + 1)) : undefined) ?? bytes;
}

/** Fixed fields are most often floating-point. */
function fieldValue(reader: Reader, wireType: number, depth: number): unknown {
  const fixed = (size: number) => new DataView(reader.take(size).slice().buffer);
  switch (wireType) {
    case 0:
      return BigInt.asIntN(64, reader.varint());
    case 1:
      return fixed(8).getFloat64(0, true);
    case 2:
      return lengthDelimited(reader.take(Number(reader.varint())), depth);
    case 5:
      return fixed(4).getFloat32(0, true);
    default:
      throw new RangeError("no wire type");
  }
}

function protobuf(bytes: Uint8Array, depth = 0): object {
  const reader = new Reader(bytes);
  const fields = new Map<number, unknown[]>();
  while (reader.at < bytes.length) {
    const tag = reader.varint();
    const number = Number(tag >> 3n);
    if (number < 1 || number > FIELD_NUMBER_MAX) {
      throw new RangeError("no field number");
    }
    const values = fields.get(number) ?? [];
    values.push(fieldValue(reader, Number(tag & 7n), depth));
    fields.set(number, values);
  }
  return Object.fromEntries([...fields].map(([key, all]) => [key, all.length > 1 ? all : all[0]]));
}

/** Only a map or an array counts, because most short byte strings are some scalar. */
function messagePack(bytes: Uint8Array): unknown {
  const [first = 0] = bytes;
  const isCollection = (first >= 0x80 && first <= 0x9f) || (first >= 0xdc && first <= 0xdf);
  const limits = { maxArrayLength: bytes.length, maxMapLength: bytes.length };
  return isCollection ? decode(bytes, { useBigInt64: true, ...limits }) : undefined;
}

const OFFSET_TYPE_MAX = 1;
const CLASSIC_GROUP_TYPE = 2;

function groupKey(reader: Reader) {
  const type = Number(reader.integer(2));
  const group = reader.text();
  if (type <= OFFSET_TYPE_MAX) {
    return { type, group, topic: reader.text(), partition: reader.integer(4) };
  }
  return { type, group };
}

/** Committed offsets, and the head of a classic group. */
function groupValue(type: number, reader: Reader): object | undefined {
  const version = Number(reader.integer(2));
  const text = () => reader.text(version >= 4);
  if (type <= OFFSET_TYPE_MAX) {
    return {
      offset: reader.integer(8),
      leader_epoch: version >= 3 ? reader.integer(4) : undefined,
      metadata: text(),
      commit_timestamp: reader.integer(8),
    };
  }
  if (type !== CLASSIC_GROUP_TYPE) {
    return undefined;
  }
  return {
    protocol_type: text(),
    generation: reader.integer(4),
    protocol: text(),
    leader: text(),
    state_timestamp: version >= 2 ? reader.integer(8) : undefined,
    members: version >= 4 ? reader.varint() - 1n : reader.integer(4),
  };
}

function groupRecord(record: StoredRecord, part: "key" | "value", bytes: Uint8Array) {
  const key = groupKey(new Reader(bytesOf(payloadOf(record, "key") ?? "")));
  return part === "key" ? key : groupValue(key.type, new Reader(bytes));
}

function plain(_key: string, value: unknown): unknown {
  if (typeof value === "bigint") {
    return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
  }
  return value instanceof Uint8Array ? hexOf(value) : value;
}

export function guessOf(
  topic: string,
  record: StoredRecord,
  part: "key" | "value",
): Guess | undefined {
  const payload = payloadOf(record, part);
  const isText = typeof payload === "string" && !CONTROL.test(payload);
  if (payload === null || isText || payload.length > BYTES_MAX || record[`${part}_decoded`]) {
    return undefined;
  }
  const bytes = bytesOf(payload);
  const formats: Record<string, () => unknown> =
    topic === "__consumer_offsets"
      ? { "Group record": () => groupRecord(record, part, bytes) }
      : { MessagePack: () => messagePack(bytes), "Raw Protobuf": () => protobuf(bytes) };
  for (const [format, read] of Object.entries(formats)) {
    const json = attempt(() => JSON.stringify(read(), plain) as string | undefined);
    if (json !== undefined) {
      return { format, json };
    }
  }
  return undefined;
}
