import type { Broker, Cluster } from "../../api/types";
import { Badge } from "../../components/Badge";
import { Card, Name } from "../../components/Layout";
import { Meter } from "../../components/Meter";
import { type Column, Table } from "../../components/Table";
import { formatBytes, formatWords } from "../../lib/format";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import { BrokerActions } from "./actions";

export function BrokerBadges({ broker: { state, cordoned } }: { broker: Broker }) {
  return (
    <span class="badges">
      <Badge dot tone={state === "up" ? "good" : "bad"}>
        {formatWords(state)}
      </Badge>
      {cordoned && (
        <Badge tone="warn" title="It gets no new replicas.">
          Cordoned
        </Badge>
      )}
    </span>
  );
}

export function Brokers({
  cluster: { brokers },
  onChange,
}: {
  cluster: Cluster;
  onChange: () => void;
}) {
  const compared = (title: string, field: "replicas" | "leaders"): Column<Broker> => {
    const max = Math.max(...brokers.map((broker) => broker[field]));
    return { title, kind: "number", cell: (broker) => <Meter value={broker[field]} max={max} /> };
  };
  const columns: Column<Broker>[] = [
    {
      title: "Broker",
      cell: ({ id }) => <Name text={`Broker ${id}`} href={href(path`/cluster/brokers/${id}`)} />,
    },
    { title: "State", cell: (broker) => <BrokerBadges broker={broker} /> },
    {
      title: "Address",
      kind: "wide",
      cell: ({ host, port, rack }) => (
        <>
          <Name text={`${host}:${port}`} />
          {rack && (
            <div class="field-hint">
              <Name text={`Rack ${rack}`} />
            </div>
          )}
        </>
      ),
    },
    compared("Replicas", "replicas"),
    compared("Leaders", "leaders"),
    { title: "Log size", kind: "number", cell: ({ size_bytes }) => formatBytes(size_bytes) },
    { title: "Free disk", kind: "number", cell: ({ free_bytes }) => formatBytes(free_bytes) },
    {
      title: "Actions",
      kind: "actions",
      cell: (broker) => <BrokerActions small broker={broker} onChange={onChange} />,
    },
  ];
  return (
    <Card>
      <Table label="Brokers" columns={columns} rows={brokers} rowKey={({ id }) => id} />
    </Card>
  );
}
