import { byTopic, partitionKey, type TopicPartition } from "../../api/partitions";
import { Badge } from "../../components/Badge";
import { Card, Name } from "../../components/Layout";
import { LongTable } from "../../components/Pager";
import { Empty, Notice } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatNumber, sumOf } from "../../lib/format";
import type { Group, Member } from "./types";

/** "orders: 0, 1; payments: 4" */
function describeAssignment(partitions: TopicPartition[]): string {
  return byTopic(partitions)
    .map(([topic, indexes]) => `${topic}: ${indexes.join(", ")}`)
    .join("; ");
}

const COLUMNS: Column<Member>[] = [
  { title: "Client ID", cell: ({ client_id }) => <Name text={client_id} /> },
  {
    title: "Member ID",
    kind: "wide",
    cell: ({ id, instance_id }) => (
      <>
        {instance_id !== null && (
          <Badge title="The instance ID of a static member">
            <Name text={instance_id} />
          </Badge>
        )}{" "}
        <span class="mono muted" title={id}>
          {id}
        </span>
      </>
    ),
  },
  { title: "Host", cell: ({ host }) => host.replace(/^\//, "") },
  { title: "Partitions", kind: "number", cell: ({ partitions }) => partitions.length },
  {
    title: "Assignment",
    kind: "wide",
    cell: ({ partitions }) =>
      partitions.length > 0 ? (
        <Name text={describeAssignment(partitions)} />
      ) : (
        <span class="muted">None</span>
      ),
  },
];

function lagColumn({ offsets }: Group): Column<Member> {
  const lags = new Map(offsets.map((offset) => [partitionKey(offset), offset.lag]));
  return {
    title: "Lag",
    kind: "number",
    cell: ({ partitions }) =>
      formatNumber(sumOf(partitions.map((one) => lags.get(partitionKey(one))))),
  };
}

export function Members({ group }: { group: Group }) {
  const members = [...group.members].sort(
    (a, b) => a.client_id.localeCompare(b.client_id) || a.id.localeCompare(b.id),
  );
  return (
    <Card>
      {!group.complete && (
        <Notice tone="warn">The members have more partitions than can be shown.</Notice>
      )}
      <LongTable
        label="Members"
        // The members of a share group have no lag of their own.
        columns={group.type === "share" ? COLUMNS : [...COLUMNS, lagColumn(group)]}
        rows={members}
        rowKey={({ id }) => id}
        empty={
          <Empty icon="groups" title="No members">
            No consumer is running in this group, so its offsets can be reset.
          </Empty>
        }
      />
    </Card>
  );
}
