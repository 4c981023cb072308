// The cluster's state in one glance.
import type { Cluster } from "../../api/types";
import { Icon } from "../../components/Icon";
import { Stat, Stats } from "../../components/Layout";
import { formatBytes, formatCount, formatNumber, sumOf, UNKNOWN } from "../../lib/format";
import type { Finding } from "../doctor/FindingList";

export function problemsOf(cluster: Cluster): string[] {
  const { brokers, offline, under_replicated, controller_problems = [] } = cluster;
  const down = brokers.filter(({ state }) => state !== "up");
  return [
    ...controller_problems.map(({ problem }) => problem),
    down.length > 0 && `${formatCount(down.length, "broker is", "brokers are")} down.`,
    ...brokers.map(({ id, problem }) => problem !== null && `Broker ${id}: ${problem}.`),
    offline > 0 && `${formatCount(offline, "partition has", "partitions have")} no leader.`,
    under_replicated > 0 &&
      `${formatCount(under_replicated, "partition is", "partitions are")} under-replicated.`,
  ].filter((problem) => problem !== false);
}

function verdictOf(
  { offline, complete }: Cluster,
  problems: string[],
  findings: Finding[],
): string[] {
  if (offline > 0) {
    return ["bad", "Partitions offline"];
  }
  if (problems.length > 0) {
    return ["warn", "Degraded"];
  }
  if (findings.some(({ severity }) => severity === "error")) {
    return ["bad", "Needs attention"];
  }
  if (findings.length > 0) {
    return ["warn", "Needs attention"];
  }
  return complete ? ["good", "Healthy"] : ["neutral", "Brokers healthy"];
}

interface HealthProps {
  cluster: Cluster;
  /** The live ones, and the doctor's errors. */
  findings: Finding[];
  /** The last request for the cluster has failed. */
  isStale: boolean;
}

export function Health({ cluster, findings, isStale }: HealthProps) {
  const { brokers, under_replicated } = cluster;
  const problems = problemsOf(cluster);
  const up = brokers.filter(({ state }) => state === "up");
  const [tone, verdict] = isStale ? ["warn", "Unknown"] : verdictOf(cluster, problems, findings);
  const lines = isStale
    ? ["The cluster's state cannot be read."]
    : [
        ...(problems.length > 0 ? problems : ["All brokers are up and in sync."]),
        !cluster.complete && "The state of the controllers needs Describe on the cluster.",
        findings.length > 0 && `${formatCount(findings.length, "finding")}, with the cause below.`,
      ].filter((line) => line !== false);
  return (
    <Stats>
      <div class={`stat health ${tone}`} role="status" aria-label="Health">
        <span class="health-icon">
          <Icon name={tone === "good" ? "check" : tone === "neutral" ? "info" : "alert"} />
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
        value={isStale ? UNKNOWN : `${up.length} of ${brokers.length}`}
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
        value={isStale ? UNKNOWN : formatNumber(under_replicated)}
        tone={under_replicated > 0 ? "warn" : undefined}
      />
      <Stat label="Log size" value={formatBytes(sumOf(up.map((one) => one.size_bytes)))} />
    </Stats>
  );
}
