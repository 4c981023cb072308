// #/clients, #/clients/open, #/clients/closed, #/clients/slow and #/clients/errors.
import { Checkbox } from "../../components/Fields";
import { Card, PageHeader, Tabs } from "../../components/Layout";
import { NotFound } from "../../components/NotFound";
import { PagedList, usePagedList } from "../../components/PagedList";
import { LongTable } from "../../components/Pager";
import { Empty, Loaded, Notice } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatBytes, formatNumber } from "../../lib/format";
import { useApi } from "../../lib/load";
import { href, setQuery, useRoute } from "../../lib/router";
import { type Finding, FindingList } from "../doctor/FindingList";
import { Applications } from "./Applications";
import { Activity, CONDITION, Hints, IDENTITY, Lines } from "./columns";
import { SlowRequests } from "./SlowRequests";
import { type Client, clientKey, NEEDS, PARTIAL } from "./types";

const POLL_MS = 5000;
const TABS = [
  { id: "applications", label: "Applications" },
  { id: "open", label: "Connections" },
  { id: "closed", label: "Recently closed" },
  { id: "slow", label: "Slow requests" },
  { id: "errors", label: "Errors" },
];

function activityOf({ topics, group }: Client) {
  const names = (role: "produces" | "consumes") =>
    topics.filter((topic) => topic[role]).map(({ name }) => name);
  return (
    <Activity writes={names("produces")} reads={names("consumes")} groups={group ? [group] : []} />
  );
}

const ACTIVITY: Column<Client> = { title: "Activity", kind: "wide", minor: true, cell: activityOf };

const COLUMNS: Column<Client>[] = [
  ...IDENTITY,
  ACTIVITY,
  {
    title: "In",
    sort: "bytes_in",
    kind: "number",
    minor: true,
    cell: (one) => formatBytes(one.bytes_in),
  },
  {
    title: "Out",
    sort: "bytes_out",
    kind: "number",
    minor: true,
    cell: (one) => formatBytes(one.bytes_out),
  },
  ...CONDITION,
];

function Connections({ state }: { state: string }) {
  const errors = useRoute().query.errors === "true";
  const list = usePagedList<Client>("/clients", { query: { state, errors }, pollMs: POLL_MS });
  return (
    <>
      <Hints page={list.data} />
      <PagedList
        list={list}
        noun="connection"
        needs={NEEDS}
        partial={PARTIAL}
        columns={COLUMNS}
        rowKey={clientKey}
        toolbar={
          <Checkbox
            label="Only with errors"
            value={errors}
            onChange={(isOn) => setQuery({ errors: isOn || "", after: "" }, { replace: true })}
          />
        }
        empty={
          <Empty icon="link" title="No connections">
            This list has Kafka clients. MQTT clients are on their own page.
          </Empty>
        }
      />
    </>
  );
}

interface ErrorCount {
  request: string;
  error: string;
  count: number;
}

const ERROR_COLUMNS: Column<ErrorCount>[] = [
  {
    title: "Error",
    kind: "wide",
    cell: ({ request, error }) => <Lines detail={request}>{error}</Lines>,
  },
  { title: "Count", kind: "number", cell: ({ count }) => formatNumber(count) },
];

function FailedConnections() {
  const query = { state: "all", errors: true };
  const list = usePagedList<Client>("/clients", { query, pollMs: POLL_MS });
  return (
    <PagedList
      list={list}
      noun="connection"
      needs={NEEDS}
      partial={PARTIAL}
      columns={[...IDENTITY, ACTIVITY, ...CONDITION]}
      rowKey={clientKey}
      empty={<Empty icon="check" title="No open or recent connection has had an error" />}
    />
  );
}

/** The findings name the topic and the broker's reason, which the counters lack. */
function BlockedClients() {
  const { data } = useApi<{ items: Finding[] }>("/findings", { pollMs: POLL_MS });
  const found = data?.items.filter(({ check }) => check.startsWith("client")) ?? [];
  return found.length === 0 ? null : (
    <Card title="Causes">
      <FindingList findings={found} />
    </Card>
  );
}

function Errors() {
  const load = useApi<{ items: ErrorCount[]; complete: boolean }>("/clients/errors", {
    pollMs: POLL_MS,
  });
  return (
    <Card title="All errors" description="Since each broker's start. Clients retry many of these.">
      <Loaded load={load} what="the errors" needs={NEEDS}>
        {({ items, complete }) => (
          <>
            {!complete && <Notice tone="warn">A broker did not respond.</Notice>}
            <LongTable
              label="Errors"
              columns={ERROR_COLUMNS}
              rows={items}
              rowKey={({ request, error }) => `${request} ${error}`}
              empty={<Empty icon="check" title="No errors" />}
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}

export function ClientsSection({ segments: [tab = "applications"] }: { segments: string[] }) {
  if (!TABS.some(({ id }) => id === tab)) {
    return <NotFound />;
  }
  return (
    <>
      <PageHeader title="Clients" />
      <Tabs
        label="Views of the clients"
        current={tab}
        tabs={TABS.map((one) => ({ ...one, href: href(`/clients/${one.id}`) }))}
      />
      {tab === "applications" && <Applications />}
      {(tab === "open" || tab === "closed") && <Connections key={tab} state={tab} />}
      {tab === "slow" && <SlowRequests />}
      {tab === "errors" && <BlockedClients />}
      {tab === "errors" && <FailedConnections />}
      {tab === "errors" && <Errors />}
    </>
  );
}
