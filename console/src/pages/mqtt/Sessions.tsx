// The connected clients, and the persistent sessions.
import { api } from "../../api/client";
import { ALTER_CLUSTER } from "../../api/permissions";
import { Badge } from "../../components/Badge";
import { ConfirmDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { Name } from "../../components/Layout";
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatDuration, formatRelative, UNKNOWN } from "../../lib/format";
import { path } from "../../lib/query";
import { BacklogButton } from "./Backlog";

const POLL_MS = 3000;

interface Session {
  client_id: string;
  user: string;
  address: string;
  node: number | null;
  version: string;
  since_ms: number;
  expiry_seconds: number | null;
  subscription_count: number;
  subscriptions: string[];
}

function filtersOf({ subscriptions, subscription_count }: Session): string {
  const more = subscription_count - subscriptions.length;
  return (subscriptions.join(", ") || UNKNOWN) + (more > 0 ? ` and ${more} more` : "");
}

interface SessionListProps {
  noun: "client" | "session";
  columns: Column<Session>[];
  action: string;
  effect: string;
  hint: string;
}

function SessionList({ noun, columns, action, effect, hint }: SessionListProps) {
  const list = usePagedList<Session>(`/mqtt/${noun}s`, { pollMs: POLL_MS });
  const button = ({ client_id }: Session) => (
    <DialogButton
      needs={ALTER_CLUSTER}
      small
      dialog={(onClose) => (
        <ConfirmDialog
          title={`${action} ${noun}`}
          submitLabel={action}
          onSubmit={() => api.delete(path`/mqtt/${noun}s/${client_id}`).then(list.reload)}
          onClose={onClose}
        >
          <Name text={client_id} />
          <p>{effect}</p>
        </ConfirmDialog>
      )}
    >
      {action}
    </DialogButton>
  );
  return (
    <PagedList
      list={list}
      noun={noun}
      needs="Describe on the cluster"
      columns={[
        { title: "Client id", kind: "wide", cell: ({ client_id }) => <Name text={client_id} /> },
        { title: "User", kind: "wide", cell: ({ user }) => <Name text={user} /> },
        { title: "Subscriptions", kind: "wide", cell: (row) => <Name text={filtersOf(row)} /> },
        ...columns,
        { title: "Since", cell: ({ since_ms }) => formatRelative(since_ms) },
        {
          title: "Actions",
          kind: "actions",
          cell: (row) => (
            <>
              <BacklogButton clientId={row.client_id} /> {button(row)}
            </>
          ),
        },
      ]}
      rowKey={({ client_id }) => client_id}
      empty={
        <Empty icon="mqtt" title={`No ${noun}s`}>
          {hint}
        </Empty>
      }
    />
  );
}

export function Clients() {
  return (
    <SessionList
      noun="client"
      columns={[
        { title: "Address", cell: ({ address }) => address },
        { title: "Broker", kind: "number", cell: ({ node }) => node },
        { title: "Version", cell: ({ version }) => version },
      ]}
      action="Disconnect"
      effect="Its will is published, and it may connect again. A persistent session stays."
      hint="Devices connect to the addresses in ottla.mqtt.listeners, which is empty by default."
    />
  );
}

export function Sessions() {
  return (
    <SessionList
      noun="session"
      columns={[
        {
          title: "Expiry",
          cell: ({ expiry_seconds }) =>
            expiry_seconds === null ? "Never" : formatDuration(expiry_seconds * 1000),
        },
        {
          title: "State",
          cell: ({ node }) =>
            node === null ? <Badge>Offline</Badge> : <Badge tone="good">Connected</Badge>,
        },
      ]}
      action="Delete"
      effect="The client is disconnected, and loses its subscriptions and its backlog."
      hint="A persistent session keeps its subscriptions and its backlog between connections."
    />
  );
}
