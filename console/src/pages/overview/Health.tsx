// The cluster's state in one glance.
import type { Cluster } from "../../api/types";
import { Icon } from "../../components/Icon";
import { Stat, Stats } from "../../components/Layout";
import { formatBytes, formatCount, formatNumber, sumOf } from "../../lib/format";
import type { Finding } from "../doctor/FindingList";

export function problemsOf({ brokers, offline, under_replicated }: Cluster): string[] {
  const down = brokers.filter(({ state }) => state !== "up");
  return [
    down.length > 0 && `${formatCount(down.length, "broker is", "brokers are")} down.`,
    ...brokers.map(({ id, problem }) => problem !== null && `Broker ${id}: ${problem}.`),
    offline > 0 && `${formatCount(offline, "partition has", "partitions have")} no leader.`,
    under_replicated > 0 &&
      `${formatCount(under_replicated, "partition is", "partitions are")} under-replicated.`,
  ].filter((problem) => problem !== false);
}

function verdictOf({ offline }: Cluster, problems: string[], findings: Finding[]): string[] {
  if (offline > 0) {
    return ["bad", "Partitions offline"];
  }
  if (problems.length > 0) {
    return ["warn", "Degraded"];
  }
  if (findings.some(({ severity }) => severity === "error")) {
    return ["bad", "Needs attention"];
  }
  return findings.length > 0 ? ["warn", "Needs attention"] : ["good", "Healthy"];
}

/** The findings are the live ones, and the doctor's errors. */
export function Health({ cluster, findings }: { cluster: Cluster; findings: Finding[] }) {
  const { brokers, under_replicated } = cluster;
  const problems = problemsOf(cluster);
  const up = brokers.filter(({ state }) => state === "up");
  const [tone, verdict] = verdictOf(cluster, problems, findings);
  const lines = problems.length > 0 ? [...problems] : ["All brokers are up and in sync."];
  if (findings.length > 0) {
    lines.push(`${formatCount(findings.length, "finding")}, with the cause below.`);
  }
  return (
    <Stats>
      <div class={`stat health ${tone}`} role="status" aria-label="Health">
        <span class="health-icon">
          <Icon name={tone === "good" ? "check" : "alert"} />
        </span>
        <div>
          <h2>{verdict}</h2>
          {lines.map((line) => (
            <p key={line} class="stat-hint">
              {line}
            </p>
          ))}
        </div>
      </div>
      <Stat
        label="Brokers up"
        value={`${up.length} of ${brokers.length}`}
        tone={up.length < brokers.length ? "warn" : undefined}
      />
      <Stat
        label="Topics"
        value={formatNumber(cluster.topics - cluster.internal_topics)}
        hint={cluster.internal_topics > 0 && `and ${cluster.internal_topics} internal`}
      />
      <Stat label="Partitions" value={formatNumber(cluster.partitions)} />
      <Stat
        label="Under-replicated"
        value={formatNumber(under_replicated)}
        tone={under_replicated > 0 ? "warn" : undefined}
      />
      <Stat label="Log size" value={formatBytes(sumOf(up.map((one) => one.size_bytes)))} />
    </Stats>
  );
}
