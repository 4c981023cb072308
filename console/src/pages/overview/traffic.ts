// Turns the brokers' counters into rates and latencies over time.
import { api } from "../../api/client";
import { type Load, useLoad } from "../../lib/load";

const POLL_MS = 2000;
const KEPT_MS = 60 * 60_000;
/** After a longer pause between two readings, the charts show a gap. */
const GAP_MS = 30_000;

export interface BrokerCounters {
  id: number;
  time_ms: number;
  records_in: number;
  bytes_in: number;
  bytes_out: number;
  produce_latency: number[];
  connections: number;
  resident_bytes: number;
  disk_free_bytes: number;
  disk_size_bytes: number;
  kafka_original_bytes: number;
}

interface Counters {
  bounds_ms: number[];
  brokers: BrokerCounters[];
  complete: boolean;
}

interface History {
  time_ms: number;
  items: (Pick<
    BrokerCounters,
    "time_ms" | "records_in" | "bytes_in" | "bytes_out" | "produce_latency"
  > & { disk_used_bytes: Record<number, number> })[];
}

export interface Sample {
  timeMs: number;
  /** False if a broker did not respond. */
  complete: boolean;
  brokers: BrokerCounters[];
  /** Of each broker's file system, by its id. */
  usedBytes: Record<number, number>;
  /** Per second, for the whole cluster; null without an earlier reading. */
  recordsIn: number | null;
  bytesIn: number | null;
  bytesOut: number | null;
  /** Null if nothing was produced. */
  medianMs: number | null;
  p99Ms: number | null;
}

/** Interpolates within the bucket. A rank above the last bound yields that bound. */
function quantile(bounds: number[], counts: number[], fraction: number): number | null {
  let rank = fraction * counts.reduce((sum, count) => sum + count, 0);
  for (const [index, count] of counts.entries()) {
    if (count > 0 && rank <= count) {
      const lower = bounds[index - 1] ?? 0;
      return lower + (((bounds[index] ?? lower) - lower) * rank) / count;
    }
    rank -= count;
  }
  return null;
}

function sampleOf(timeMs: number, counters: Counters, earlier: BrokerCounters[]): Sample {
  // A broker whose counters fell has restarted, and counts again from its next reading.
  const pairs = counters.brokers.flatMap((now) => {
    const then = earlier.find(({ id }) => id === now.id);
    const continues =
      then &&
      now.time_ms > then.time_ms &&
      now.bytes_in >= then.bytes_in &&
      now.bytes_out >= then.bytes_out;
    return continues ? [{ now, then }] : [];
  });
  const total = (of: (now: BrokerCounters, then: BrokerCounters) => number) =>
    pairs.reduce((sum, { now, then }) => sum + Math.max(of(now, then), 0), 0);
  const rate = (name: "records_in" | "bytes_in" | "bytes_out") =>
    pairs.length === 0
      ? null
      : total((now, then) => (1000 * (now[name] - then[name])) / (now.time_ms - then.time_ms));
  const counts = Array.from({ length: counters.bounds_ms.length + 1 }, (_, bucket) =>
    total((now, then) => (now.produce_latency[bucket] ?? 0) - (then.produce_latency[bucket] ?? 0)),
  );
  return {
    timeMs,
    complete: counters.complete,
    brokers: counters.brokers,
    usedBytes: Object.fromEntries(
      counters.brokers.map((one) => [one.id, one.disk_size_bytes - one.disk_free_bytes]),
    ),
    recordsIn: rate("records_in"),
    bytesIn: rate("bytes_in"),
    bytesOut: rate("bytes_out"),
    medianMs: quantile(counters.bounds_ms, counts, 0.5),
    p99Ms: quantile(counters.bounds_ms, counts, 0.99),
  };
}

const gapAt = (timeMs: number) =>
  sampleOf(timeMs, { bounds_ms: [], brokers: [], complete: true }, []);

/** The brokers' record of the last hour, moved to the browser's clock. */
async function loadHistory(
  nowMs: number,
  bounds: number[],
  signal: AbortSignal,
): Promise<Sample[]> {
  const { time_ms, items } = await api.get<History>("/stats/history", {}, signal);
  return items.flatMap((item, index) => {
    const timeMs = item.time_ms - time_ms + nowMs;
    const sample = {
      ...gapAt(timeMs),
      usedBytes: item.disk_used_bytes,
      recordsIn: item.records_in,
      bytesIn: item.bytes_in,
      bytesOut: item.bytes_out,
      medianMs: quantile(bounds, item.produce_latency, 0.5),
      p99Ms: quantile(bounds, item.produce_latency, 0.99),
    };
    const nextMs = items[index + 1]?.time_ms ?? time_ms;
    return nextMs - item.time_ms > GAP_MS ? [sample, gapAt(timeMs + 1)] : [sample];
  });
}

// Outside the component, so that the charts survive a visit to another page.
let samples: Sample[] = [];

async function takeSample(signal: AbortSignal): Promise<Sample[]> {
  const counters = await api.get<Counters>("/stats", {}, signal);
  const nowMs = Date.now();
  const kept = samples.filter(({ timeMs }) => timeMs > nowMs - KEPT_MS && timeMs < nowMs);
  const last = kept.at(-1);
  if (last && nowMs - last.timeMs <= GAP_MS) {
    samples = [...kept, sampleOf(nowMs, counters, last.brokers)];
    return samples;
  }
  // Without the history, the charts still show the present.
  const history = await loadHistory(nowMs, counters.bounds_ms, signal).catch(() => []);
  signal.throwIfAborted();
  // The first reading gives no rates, so it only adds its counters to a recent sample.
  const first = sampleOf(nowMs, counters, []);
  const newest = history.at(-1);
  samples =
    newest && nowMs - newest.timeMs < GAP_MS / 2
      ? [...history.slice(0, -1), { ...newest, complete: first.complete, brokers: first.brokers }]
      : [...history, first];
  return samples;
}

/** The samples of the last hour, oldest first. */
export function useTraffic(): Load<Sample[]> {
  return useLoad(takeSample, [], { pollMs: POLL_MS });
}
