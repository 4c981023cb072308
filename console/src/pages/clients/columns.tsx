// The columns that the lists of connections share. Each cell has a second line of details.
import type { ComponentChildren } from "preact";
import { Badge } from "../../components/Badge";
import { Name } from "../../components/Layout";
import type { Column } from "../../components/Table";
import { formatRelative, formatSeconds, UNKNOWN } from "../../lib/format";
import { ClientLink } from "./ClientLink";
import { type Client, softwareOf } from "./types";

function Lines({ detail, children }: { detail: string; children: ComponentChildren }) {
  return (
    <>
      {children}
      <div class="muted client-detail">
        <Name text={detail} />
      </div>
    </>
  );
}

export const IDENTITY: Column<Client>[] = [
  {
    title: "Client",
    sort: "",
    kind: "wide",
    cell: (client) => (
      <Lines detail={softwareOf(client) + (client.legacy_versions ? ", legacy" : "")}>
        <ClientLink client={client} />
      </Lines>
    ),
  },
  {
    title: "User",
    kind: "wide",
    cell: ({ user, address }) => (
      <Lines detail={address}>
        <Name text={user} />
      </Lines>
    ),
  },
  { title: "Broker", kind: "number", cell: ({ node }) => node },
];

export const CONDITION: Column<Client>[] = [
  {
    title: "Last error",
    cell: ({ last_error: last }) =>
      last ? (
        <Lines detail={`${last.request}, ${formatRelative(last.time_ms)}`}>
          <Badge tone="bad">{last.error}</Badge>
        </Lines>
      ) : (
        UNKNOWN
      ),
  },
  {
    title: "State",
    kind: "wide",
    cell: ({ closed_ms, close_reason, idle_ms }) => (
      <Lines detail={close_reason ?? `idle for ${formatSeconds(Math.floor(idle_ms / 1000))}`}>
        {closed_ms === null ? "Open" : `Closed ${formatRelative(closed_ms)}`}
      </Lines>
    ),
  },
];
