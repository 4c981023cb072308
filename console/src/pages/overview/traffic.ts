// Turns the brokers' counters into rates and latencies over time.
import { api } from "../../api/client";
import { type Load, useLoad } from "../../lib/load";

const POLL_MS = 2000;
const KEPT_MS = 10 * 60_000;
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

export interface Sample {
  timeMs: number;
  /** False if a broker did not respond. */
  complete: boolean;
  brokers: BrokerCounters[];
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
    recordsIn: rate("records_in"),
    bytesIn: rate("bytes_in"),
    bytesOut: rate("bytes_out"),
    medianMs: quantile(counters.bounds_ms, counts, 0.5),
    p99Ms: quantile(counters.bounds_ms, counts, 0.99),
  };
}

// Outside the component, so that the charts survive a visit to another page.
let samples: Sample[] = [];

async function takeSample(signal: AbortSignal): Promise<Sample[]> {
  const counters = await api.get<Counters>("/stats", {}, signal);
  const nowMs = Date.now();
  samples = samples.filter(({ timeMs }) => timeMs > nowMs - KEPT_MS && timeMs < nowMs - 1);
  const last = samples.at(-1);
  if (last && nowMs - last.timeMs > GAP_MS) {
    samples.push(sampleOf(nowMs - 1, { bounds_ms: [], brokers: [], complete: true }, []));
  }
  samples.push(sampleOf(nowMs, counters, samples.at(-1)?.brokers ?? []));
  return samples;
}

/** The samples of the last ten minutes, oldest first. */
export function useTraffic(): Load<Sample[]> {
  return useLoad(takeSample, [], { pollMs: POLL_MS });
}
