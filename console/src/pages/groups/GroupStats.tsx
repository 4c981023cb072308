import { Stat, Stats } from "../../components/Layout";
import {
  formatCompact,
  formatCount,
  formatDuration,
  formatNumber,
  formatRelative,
  formatSeconds,
  formatTime,
  UNKNOWN,
} from "../../lib/format";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";
import { type Sample, trendOf } from "./lagHistory";
import { formatLag, type Group, type Rebalance, topicsOf } from "./types";

const POLL_MS = 5000;

function describeTrend(
  { lag, lag_at_least, members }: Group,
  perSecond: number | undefined,
): string {
  if (lag_at_least !== undefined) {
    return "A partition cannot be read";
  }
  if (lag === null || lag === 0) {
    return lag === null ? "No offsets yet" : "Caught up";
  }
  if (members.length === 0 && (perSecond ?? 0) <= 0) {
    return "The group has no members";
  }
  if (perSecond === undefined || perSecond === 0) {
    return perSecond === undefined ? "Measuring the trend" : "Unchanged";
  }
  return perSecond > 0
    ? `Growing by ${formatCompact(perSecond)}/s`
    : `Catches up in ${formatDuration((1000 * lag) / -perSecond)} at this rate`;
}

/** A reason names a member by its id, which often says less than its client id. */
function explain({ reason }: Rebalance, { members }: Group): string {
  if (reason === null) {
    return "None since the coordinator loaded the group";
  }
  const member = members.find(({ id }) => reason.includes(` ${id} `));
  return member && !member.id.startsWith(member.client_id)
    ? `${reason} (client ${member.client_id})`
    : reason;
}

function LastRebalance({ group }: { group: Group }) {
  const { data, error } = useApi<Rebalance>(path`/groups/${group.id}/rebalance`, {
    pollMs: POLL_MS,
  });
  const timeMs = data?.time_ms;
  return (
    <div class="group-rebalance">
      <Stat
        label="Last rebalance"
        value={
          timeMs == null ? (
            UNKNOWN
          ) : (
            <span title={formatTime(timeMs)}>{formatRelative(timeMs)}</span>
          )
        }
        hint={data ? explain(data, group) : error?.message}
      />
    </div>
  );
}

export function GroupStats({ group, samples }: { group: Group; samples: Sample[] }) {
  return (
    <Stats>
      <Stat
        label="Total lag"
        value={formatLag(group)}
        hint={describeTrend(group, trendOf(samples))}
      />
      <Stat label="Behind by" value={formatSeconds(group.lag_seconds)} hint="Oldest next record" />
      <Stat
        label="Members"
        value={formatNumber(group.members.length)}
        hint={group.members.length > 0 && group.assignor && `Assignor: ${group.assignor}`}
      />
      <Stat
        label="Partitions"
        value={formatNumber(group.offsets.length)}
        hint={`In ${formatCount(topicsOf(group).length, "topic")}`}
      />
      <Stat label="Coordinator" value={`Broker ${group.coordinator}`} />
      <LastRebalance group={group} />
    </Stats>
  );
}
