// When a topic was last written and read, and the records that wait for a group.
import { Stat, Stats } from "../../components/Layout";
import { formatBytes, formatDuration, formatRelative, formatTime } from "../../lib/format";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";

const POLL_MS = 5000;

interface Use {
  last_written_ms: number | null;
  last_read_ms: number | null;
  disk_limit_keeps_ms: number | null;
  holds: { group: string | null; held_bytes: number }[];
  complete: boolean;
}

export function TopicUse({ topic }: { topic: string }) {
  const { data, error } = useApi<Use>(path`/topics/${topic}/use`, { pollMs: POLL_MS });
  const doubt = data?.complete === false ? "A broker did not respond" : error?.message;
  const moment = (timeMs: number | null | undefined) => ({
    value: formatRelative(timeMs),
    hint: doubt ?? (timeMs === null ? "Not since the brokers started" : formatTime(timeMs)),
  });
  return (
    <Stats>
      <Stat label="Last written" {...moment(data?.last_written_ms)} />
      <Stat label="Last read" {...moment(data?.last_read_ms)} />
      {typeof data?.disk_limit_keeps_ms === "number" && (
        <Stat
          label="Keeps"
          tone="warn"
          value={formatDuration(data.disk_limit_keeps_ms)}
          hint="Less than retention.ms, because of the disk limit"
        />
      )}
      {data?.holds.map(({ group, held_bytes }) => (
        <Stat
          key={group}
          label="Kept beyond retention"
          tone="warn"
          value={formatBytes(held_bytes)}
          hint={`For ${group ?? "a group that you may not describe"}`}
        />
      ))}
    </Stats>
  );
}
