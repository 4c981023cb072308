// #/clients, #/clients/closed and #/clients/errors.
import type { Page } from "../../api/types";
import { Checkbox } from "../../components/Fields";
import { Card, Name, PageHeader, Tabs } from "../../components/Layout";
import { NotFound } from "../../components/NotFound";
import { PagedList, usePagedList } from "../../components/PagedList";
import { LongTable } from "../../components/Pager";
import { Empty, Loaded, Notice } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatBytes, formatNumber, UNKNOWN } from "../../lib/format";
import { useApi } from "../../lib/load";
import { href, setQuery, useRoute } from "../../lib/router";
import { CONDITION, IDENTITY } from "./columns";
import { type Client, clientKey, NEEDS, PARTIAL } from "./types";

const POLL_MS = 5000;
const TABS = [
  { id: "open", label: "Connected" },
  { id: "closed", label: "Recently closed" },
  { id: "errors", label: "Errors" },
];

function Activity({ client: { topics, group } }: { client: Client }) {
  const names = (role: "produces" | "consumes") =>
    topics
      .filter((topic) => topic[role])
      .map(({ name }) => name)
      .join(", ");
  const parts = { Writes: names("produces"), Reads: names("consumes"), "In group": group ?? "" };
  const lines = Object.entries(parts).filter(([, text]) => text !== "");
  return (
    <>
      {lines.length > 0
        ? lines.map((line) => (
            <div key={line[0]}>
              <Name text={line.join(" ")} />
            </div>
          ))
        : UNKNOWN}
    </>
  );
}

const COLUMNS: Column<Client>[] = [
  ...IDENTITY,
  { title: "Activity", kind: "wide", cell: (client) => <Activity client={client} /> },
  { title: "In", sort: "bytes_in", kind: "number", cell: (one) => formatBytes(one.bytes_in) },
  { title: "Out", sort: "bytes_out", kind: "number", cell: (one) => formatBytes(one.bytes_out) },
  ...CONDITION,
];

function Connections({ state }: { state: string }) {
  const errors = useRoute().query.errors === "true";
  const list = usePagedList<Client>("/clients", { query: { state, errors }, pollMs: POLL_MS });
  const page: (Page<Client> & { hints?: string[] }) | undefined = list.data;
  return (
    <>
      {page?.hints?.map((hint) => (
        <Notice key={hint} tone="warn">
          {hint}
        </Notice>
      ))}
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
  { title: "Request", kind: "wide", cell: ({ request }) => request },
  { title: "Error", kind: "wide", cell: ({ error }) => error },
  { title: "Count", kind: "number", cell: ({ count }) => formatNumber(count) },
];

function Errors() {
  const load = useApi<{ items: ErrorCount[]; complete: boolean }>("/clients/errors", {
    pollMs: POLL_MS,
  });
  return (
    <Card title="Errors" description="Since each broker's start. Clients retry many of these.">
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

export function ClientsSection({ segments: [tab = "open"] }: { segments: string[] }) {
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
      {tab === "errors" ? <Errors /> : <Connections key={tab} state={tab} />}
    </>
  );
}
