import type { Partition, Topic } from "../../api/types";
import { Badge } from "../../components/Badge";
import { Card } from "../../components/Layout";
import { LongTable } from "../../components/Pager";
import { formatSizes, formatNumber } from "../../lib/format";
import { path } from "../../lib/query";
import { href } from "../../lib/router";

/** The span of offsets. Compaction and transaction markers make it exceed the number of records. */
export function recordsOf({ start_offset, end_offset }: Partition): number | null {
  return start_offset === null || end_offset === null ? null : end_offset - start_offset;
}

function Replicas({ partition: { replicas, isr, leader } }: { partition: Partition }) {
  return (
    <div class="replicas">
      {replicas.map((id) =>
        isr.includes(id) ? (
          <Badge
            key={id}
            tone={id === leader ? "accent" : "neutral"}
            title={id === leader ? "Leader" : "In sync"}
          >
            {id}
          </Badge>
        ) : (
          <Badge key={id} tone="warn">
            {id} out of sync
          </Badge>
        ),
      )}
    </div>
  );
}

export function Partitions({ topic }: { topic: Topic }) {
  const messages = path`/topics/${topic.name}/messages`;
  return (
    <Card>
      <LongTable
        label="Partitions"
        rows={topic.partitions}
        rowKey={({ partition }) => partition}
        columns={[
          {
            title: "Partition",
            cell: ({ partition }) => (
              <a href={href(messages, { partition })}>Partition {partition}</a>
            ),
          },
          {
            title: "Leader",
            cell: ({ leader }) =>
              leader === null ? <Badge tone="bad">Offline</Badge> : `Broker ${leader}`,
          },
          { title: "Replicas", cell: (one) => <Replicas partition={one} /> },
          { title: "Start offset", kind: "number", cell: (one) => formatNumber(one.start_offset) },
          { title: "End offset", kind: "number", cell: (one) => formatNumber(one.end_offset) },
          { title: "Records", kind: "number", cell: (one) => formatNumber(recordsOf(one)) },
          {
            title: "Size",
            kind: "number",
            cell: (one) => formatSizes(one.size_bytes, one.remote_size_bytes),
          },
        ]}
      />
    </Card>
  );
}
