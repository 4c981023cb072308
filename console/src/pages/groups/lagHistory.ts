// A group's lag over time. Brokers do not record it, so the page samples it while it is open.
import { useEffect, useState } from "preact/hooks";
import type { Series } from "../../components/Chart";
import type { Group } from "./types";

const KEPT_MS = 30 * 60_000;
const TREND_MS = 30_000;
const TOPICS_CHARTED = 5;

export interface Sample {
  timeMs: number;
  total: number | null;
  hasMembers: boolean;
  /** The sum of the committed offsets. */
  position: number;
  byTopic: Map<string, number>;
}

function sampleOf(group: Group): Sample {
  const byTopic = new Map<string, number>();
  for (const { topic, lag } of group.offsets) {
    if (lag !== null) {
      byTopic.set(topic, (byTopic.get(topic) ?? 0) + lag);
    }
  }
  const position = group.offsets.reduce((sum, { offset }) => sum + (offset ?? 0), 0);
  return {
    timeMs: Date.now(),
    total: group.lag,
    hasMembers: group.members.length > 0,
    position,
    byTopic,
  };
}

/** Takes a sample of each new response. */
export function useLagHistory(group: Group): Sample[] {
  const [samples, setSamples] = useState<Sample[]>([]);
  useEffect(() => {
    const sample = sampleOf(group);
    setSamples((old) => [...old.filter(({ timeMs }) => timeMs > sample.timeMs - KEPT_MS), sample]);
  }, [group]);
  return samples;
}

/** The total, and with several topics also those that lag most. */
export function seriesOf(samples: Sample[]): Series[] {
  const latest = [...(samples.at(-1)?.byTopic ?? [])].sort((a, b) => b[1] - a[1]);
  const topics = latest.length > 1 ? latest.slice(0, TOPICS_CHARTED).map(([topic]) => topic) : [];
  return [
    { label: "Total lag", values: samples.map(({ total }) => total) },
    ...topics.sort().map((topic) => ({
      label: topic,
      values: samples.map(({ byTopic }) => byTopic.get(topic) ?? null),
    })),
  ];
}

/** A reset is no trend, and neither is the time before the members joined or left. */
function isBreak(before: Sample, after: Sample): boolean {
  const moved = after.position - before.position;
  return before.hasMembers !== after.hasMembers || (after.hasMembers ? moved < 0 : moved !== 0);
}

/** The recent change of the total in records per second; undefined without two samples. */
export function trendOf(samples: Sample[]): number | undefined {
  const last = samples.at(-1);
  let since = 0;
  samples.forEach((sample, index) => {
    since = isBreak(samples[index - 1] ?? sample, sample) ? index : since;
  });
  const first = last && samples.slice(since).find(({ timeMs }) => timeMs >= last.timeMs - TREND_MS);
  if (last?.total == null || first?.total == null || last.timeMs <= first.timeMs) {
    return undefined;
  }
  return (1000 * (last.total - first.total)) / (last.timeMs - first.timeMs);
}
