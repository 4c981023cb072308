// The open connections, summed by application.
import { Badge } from "../../components/Badge";
import { Name } from "../../components/Layout";
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatBytes, formatCount, formatNumber } from "../../lib/format";
import { href } from "../../lib/router";
import { Activity, Hints, Lines } from "./columns";
import { NEEDS, PARTIAL, softwareOf } from "./types";

const POLL_MS = 5000;

interface Application {
  name: string;
  user: string;
  software: string;
  software_version: string;
  connections: number;
  hosts: number;
  with_errors: number;
  bytes_in: number;
  bytes_out: number;
  groups: string[];
  writes: string[];
  reads: string[];
}

const COLUMNS: Column<Application>[] = [
  {
    title: "Application",
    kind: "wide",
    cell: (one) => (
      <Lines detail={softwareOf(one)}>
        <Name
          text={one.name || "No client id"}
          href={href("/clients/open", { search: one.name })}
        />
      </Lines>
    ),
  },
  { title: "User", minor: true, cell: ({ user }) => <Name text={user} /> },
  { title: "Activity", kind: "wide", minor: true, cell: (one) => <Activity {...one} /> },
  {
    title: "Connections",
    kind: "number",
    cell: ({ connections, hosts, with_errors }) => (
      <Lines detail={`from ${formatCount(hosts, "host")}`}>
        {with_errors > 0 && <Badge tone="bad">{formatNumber(with_errors)} with errors</Badge>}{" "}
        {formatNumber(connections)}
      </Lines>
    ),
  },
  { title: "In", kind: "number", minor: true, cell: (one) => formatBytes(one.bytes_in) },
  { title: "Out", kind: "number", minor: true, cell: (one) => formatBytes(one.bytes_out) },
];

export function Applications() {
  const list = usePagedList<Application>("/clients/applications", { pollMs: POLL_MS });
  return (
    <>
      <Hints page={list.data} />
      <PagedList
        list={list}
        noun="application"
        needs={NEEDS}
        partial={PARTIAL}
        columns={COLUMNS}
        rowKey={(one) => JSON.stringify([one.name, one.user, softwareOf(one)])}
        empty={
          <Empty icon="link" title="No applications">
            This list has Kafka clients. MQTT clients are on their own page.
          </Empty>
        }
      />
    </>
  );
}
