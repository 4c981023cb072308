// The tables of the brokers and of the metadata quorum.
import type { Broker, Quorum } from "../../api/types";
import { Badge } from "../../components/Badge";
import { Card, Name } from "../../components/Layout";
import { Progress } from "../../components/Progress";
import { Loaded } from "../../components/States";
import { Table } from "../../components/Table";
import { formatBytes, formatDuration, formatNumber, UNKNOWN } from "../../lib/format";
import type { Load } from "../../lib/load";
import { href } from "../../lib/router";
import { BrokerBadges } from "../cluster/Brokers";
import type { BrokerCounters } from "./traffic";

const ROLES = { leader: "Active controller", follower: "Voter", observer: "Observer" };

function DiskUse({ counters }: { counters: BrokerCounters | undefined }) {
  if (!counters?.disk_size_bytes) {
    return <>{UNKNOWN}</>;
  }
  const used = 1 - counters.disk_free_bytes / counters.disk_size_bytes;
  return (
    <div class="disk-use">
      <Progress
        label={`File system used on broker ${counters.id}`}
        fraction={used}
        tone={used > 0.95 ? "bad" : used > 0.85 ? "warn" : "accent"}
      />
      {formatBytes(counters.disk_free_bytes)} free
    </div>
  );
}

interface BrokersProps {
  brokers: Broker[];
  counters: BrokerCounters[];
}

export function Brokers({ brokers, counters }: BrokersProps) {
  const countersOf = (broker: Broker) => counters.find(({ id }) => id === broker.id);
  return (
    <Card title="Brokers" actions={<a href={href("/cluster")}>Manage</a>}>
      <Table
        label="Brokers"
        rows={brokers}
        rowKey={({ id }) => id}
        columns={[
          { title: "ID", cell: ({ id }) => <strong>{id}</strong> },
          { title: "State", cell: (one) => <BrokerBadges broker={one} /> },
          {
            title: "Address",
            kind: "wide",
            cell: ({ host, port, rack }) => (
              <Name text={`${host}:${port}${rack === null ? "" : ` (rack ${rack})`}`} />
            ),
          },
          { title: "Leaders", kind: "number", cell: (one) => formatNumber(one.leaders) },
          { title: "Replicas", kind: "number", cell: (one) => formatNumber(one.replicas) },
          {
            title: "Connections",
            kind: "number",
            cell: (one) => formatNumber(countersOf(one)?.connections),
          },
          {
            title: "Memory",
            kind: "number",
            cell: (one) => formatBytes(countersOf(one)?.resident_bytes),
          },
          { title: "Log size", kind: "number", cell: (one) => formatBytes(one.size_bytes) },
          { title: "File system", cell: (one) => <DiskUse counters={countersOf(one)} /> },
        ]}
      />
    </Card>
  );
}

export function MetadataQuorum({ quorum }: { quorum: Load<Quorum> }) {
  return (
    <Card
      title="Metadata quorum"
      actions={quorum.data && <span class="muted">Epoch {quorum.data.epoch}</span>}
    >
      <Loaded load={quorum} what="the quorum" needs="Describe on the cluster">
        {({ nodes }) => (
          <Table
            label="Metadata quorum"
            rows={nodes}
            rowKey={({ id }) => id}
            columns={[
              { title: "ID", cell: ({ id }) => <strong>{id}</strong> },
              {
                title: "Role",
                kind: "wide",
                cell: ({ role }) => (
                  <Badge tone={role === "leader" ? "accent" : "neutral"}>{ROLES[role]}</Badge>
                ),
              },
              { title: "Lag in records", kind: "number", cell: ({ lag }) => formatNumber(lag) },
              {
                title: "Last heard",
                kind: "number",
                cell: ({ last_heard_ms: ms }) =>
                  ms === null ? UNKNOWN : `${formatDuration(ms)} ago`,
              },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}
