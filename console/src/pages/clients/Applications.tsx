// The connections and rates of each application.
import { Badge } from "../../components/Badge";
import { Name } from "../../components/Layout";
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatByteRate, formatCount, formatNumber } from "../../lib/format";
import { href } from "../../lib/router";
import { Activity, Hints, Lines } from "./columns";
import { NEEDS, PARTIAL, softwareOf } from "./types";

const POLL_MS = 5000;

/** Per second. */
type Rates = Record<"bytes_in" | "bytes_out" | "requests" | "connections" | "throttled_ms", number>;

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
  last_minute: Rates;
  last_5_minutes: Rates;
}

function rateColumn(title: string, key: "bytes_in" | "bytes_out"): Column<Application> {
  return {
    title,
    sort: key,
    kind: "number",
    cell: (one) => (
      <Lines detail={`5 min: ${formatByteRate(one.last_5_minutes[key])}`}>
        {formatByteRate(one.last_minute[key])}
      </Lines>
    ),
  };
}

const COLUMNS: Column<Application>[] = [
  {
    title: "Application",
    sort: "",
    kind: "wide",
    cell: (one) => (
      <Lines detail={softwareOf(one)}>
        <Name
          text={one.name || "No client id"}
          href={href(one.connections > 0 ? "/clients/open" : "/clients/closed", {
            search: one.name,
          })}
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
  {
    title: "Requests",
    kind: "number",
    minor: true,
    cell: ({ last_minute: { requests, connections, throttled_ms } }) => (
      <Lines detail={connections >= 1 ? `${connections.toFixed(0)} connects/s` : ""}>
        {throttled_ms >= 1 && <Badge tone="warn">Throttled</Badge>}{" "}
        {requests.toFixed(requests < 10 ? 1 : 0)}/s
      </Lines>
    ),
  },
  rateColumn("In", "bytes_in"),
  { ...rateColumn("Out", "bytes_out"), minor: true },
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
