// The slowest recent requests, of all topics or of one.
import { Name } from "../../components/Layout";
import { RecentList } from "../../components/RecentList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatNumber, formatRelative, UNKNOWN } from "../../lib/format";
import { Lines } from "./columns";
import { NEEDS } from "./types";

const PHASES = [
  ["queue_ms", "Queue"],
  ["handling_ms", "Handling"],
  ["sync_ms", "Sync"],
  ["replication_ms", "Replication"],
  ["throttle_ms", "Throttle"],
] as const;

interface SlowRequest extends Record<(typeof PHASES)[number][0] | "total_ms", number> {
  time_ms: number;
  node: number;
  request: string;
  client_id: string;
  user: string;
  address: string;
  topic: string | null;
  partition: number | null;
  error: string | null;
}

const millis = (ms: number) => (ms < 0.5 ? UNKNOWN : `${formatNumber(Math.round(ms))} ms`);

function longestPhase(slow: SlowRequest): string {
  return PHASES.reduce((max, one) => (slow[one[0]] > slow[max[0]] ? one : max))[1].toLowerCase();
}

const COLUMNS: Column<SlowRequest>[] = [
  {
    title: "Request",
    kind: "wide",
    cell: ({ request, topic, partition, time_ms, node, error }) => (
      <Lines detail={[formatRelative(time_ms), `broker ${node}`, error].filter(Boolean).join(", ")}>
        <Name text={`${request} ${[topic, partition].filter((one) => one !== null).join("-")}`} />
      </Lines>
    ),
  },
  {
    title: "Client",
    kind: "wide",
    minor: true,
    cell: ({ client_id, user, address }) => (
      <Lines detail={`${user}, ${address}`}>
        <Name text={client_id || "No client id"} />
      </Lines>
    ),
  },
  {
    title: "Total",
    kind: "number",
    cell: (slow) => <Lines detail={`mostly ${longestPhase(slow)}`}>{millis(slow.total_ms)}</Lines>,
  },
  ...PHASES.map(([key, title]): Column<SlowRequest> => ({
    title,
    kind: "number",
    minor: true,
    cell: (slow) => millis(slow[key]),
  })),
];

export function SlowRequests({ topic }: { topic?: string }) {
  return (
    <RecentList
      path="/clients/slow"
      query={{ topic }}
      plural="slow requests"
      description="The slowest of the last five to ten minutes."
      needs={NEEDS}
      columns={COLUMNS}
      empty={<Empty icon="check" title="No such request has taken 10 ms" />}
    />
  );
}
