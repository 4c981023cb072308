// A plan's effect in total, on each broker and on each partition.
import { useMemo } from "preact/hooks";
import { partitionKey } from "../../api/partitions";
import type { Broker } from "../../api/types";
import { Card, Stat, Stats } from "../../components/Layout";
import { TopicLink } from "../../components/links";
import { Meter } from "../../components/Meter";
import { LongTable } from "../../components/Pager";
import { Notice } from "../../components/States";
import { type Column, Table } from "../../components/Table";
import { formatBytes, formatNumber } from "../../lib/format";
import { effectOf, type Move, type Plan, without } from "./plan";
import { REPLICA_LEGEND, ReplicaList } from "./ReplicaList";

const MOVE_COLUMNS: Column<Move>[] = [
  { title: "Topic", kind: "wide", cell: ({ topic }) => <TopicLink name={topic} /> },
  { title: "Partition", kind: "number", cell: ({ partition }) => partition },
  {
    title: "Replicas now",
    cell: ({ current, replicas }) => (
      <ReplicaList ids={current} removing={without(current, replicas)} />
    ),
  },
  {
    title: "Replicas after",
    cell: ({ current, replicas }) => (
      <ReplicaList ids={replicas} adding={without(replicas, current)} />
    ),
  },
  { title: "Size", kind: "number", cell: ({ size_bytes }) => formatBytes(size_bytes) },
];

function BrokerEffects({ moves, brokers }: { moves: Move[]; brokers: Broker[] }) {
  const rows = useMemo(
    () =>
      brokers.map((broker) => {
        const { added, removed, copiedBytes } = effectOf(moves, broker.id);
        return { ...broker, after: broker.replicas + added - removed, copiedBytes };
      }),
    [moves, brokers],
  );
  const max = Math.max(...rows.flatMap(({ replicas, after }) => [replicas, after]));
  const columns: Column<(typeof rows)[number]>[] = [
    { title: "Broker", cell: ({ id }) => `Broker ${id}` },
    {
      title: "Replicas now",
      kind: "number",
      cell: ({ replicas }) => <Meter value={replicas} max={max} />,
    },
    {
      title: "Replicas after",
      kind: "number",
      cell: ({ after }) => <Meter value={after} max={max} />,
    },
    { title: "Receives", kind: "number", cell: ({ copiedBytes }) => formatBytes(copiedBytes) },
    { title: "Free disk", kind: "number", cell: ({ free_bytes }) => formatBytes(free_bytes) },
  ];
  const tooFull = rows.filter(
    ({ copiedBytes, free_bytes }) => copiedBytes > (free_bytes ?? Infinity),
  );
  return (
    <Card title="Effect on the brokers">
      {tooFull.map(({ id }) => (
        <Notice key={id} tone="warn">
          Broker {id} would receive more than its free disk space.
        </Notice>
      ))}
      <Table label="Effect on the brokers" columns={columns} rows={rows} rowKey={({ id }) => id} />
    </Card>
  );
}

export function PlanPreview({
  plan: { items, total },
  brokers,
}: {
  plan: Plan;
  brokers: Broker[];
}) {
  const { added, copiedBytes } = effectOf(items);
  const newLeaders = items.filter(({ current, replicas }) => current[0] !== replicas[0]).length;
  return (
    <>
      {total > items.length && (
        <Notice tone="warn">
          This preview has the first {formatNumber(items.length)} of {formatNumber(total)}{" "}
          partitions.
        </Notice>
      )}
      <Stats>
        <Stat label="Partitions" value={formatNumber(items.length)} />
        <Stat label="Replicas to move" value={formatNumber(added)} />
        <Stat label="Data to copy" value={formatBytes(copiedBytes)} />
        <Stat label="New preferred leaders" value={formatNumber(newLeaders)} />
      </Stats>
      <BrokerEffects moves={items} brokers={brokers} />
      <Card title="Moves" description={`${REPLICA_LEGEND} The first is the preferred leader.`}>
        <LongTable label="Moves" columns={MOVE_COLUMNS} rows={items} rowKey={partitionKey} />
      </Card>
    </>
  );
}
