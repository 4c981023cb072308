import { Badge } from "../../components/Badge";
import { Card, Name } from "../../components/Layout";
import { LongTable } from "../../components/Pager";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import type { Member, TopicPartition } from "./types";

/** "orders: 0, 1; payments: 4" */
function describeAssignment(partitions: TopicPartition[]): string {
  const byTopic = new Map<string, number[]>();
  for (const { topic, partition } of partitions) {
    byTopic.set(topic, [...(byTopic.get(topic) ?? []), partition]);
  }
  return Array.from(byTopic, ([topic, indexes]) => `${topic}: ${indexes.join(", ")}`).join("; ");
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

export function Members({ members }: { members: Member[] }) {
  return (
    <Card>
      <LongTable
        label="Members"
        columns={COLUMNS}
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
