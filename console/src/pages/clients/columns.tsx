// The parts that the lists of clients share. Most cells have a second line of details.
import type { ComponentChildren } from "preact";
import type { Page } from "../../api/types";
import { Badge } from "../../components/Badge";
import { Name } from "../../components/Layout";
import { Notice } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatRelative, formatSeconds, UNKNOWN } from "../../lib/format";
import { ClientLink } from "./ClientLink";
import { type Client, softwareOf } from "./types";

export function Lines({ detail, children }: { detail: string; children: ComponentChildren }) {
  return (
    <>
      {children}
      <div class="muted client-detail">
        <Name text={detail} />
      </div>
    </>
  );
}

export function Activity({
  writes,
  reads,
  groups,
}: Record<"writes" | "reads" | "groups", string[]>) {
  const parts = Object.entries({ Writes: writes, Reads: reads, "In group": groups });
  const lines = parts.filter(([, names]) => names.length > 0);
  return (
    <>
      {lines.length === 0 && UNKNOWN}
      {lines.map(([verb, names]) => (
        <div key={verb}>
          <Name text={`${verb} ${names.join(", ")}`} />
        </div>
      ))}
    </>
  );
}

/** The signs of a wrong advertised address. */
export function Hints({ page }: { page?: Page<unknown> & { hints?: string[] } }) {
  return (
    <>
      {page?.hints?.map((hint) => (
        <Notice key={hint} tone="warn">
          {hint}
        </Notice>
      ))}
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
    minor: true,
    kind: "wide",
    cell: ({ user, address }) => (
      <Lines detail={address}>
        <Name text={user} />
      </Lines>
    ),
  },
  { title: "Broker", kind: "number", minor: true, cell: ({ node }) => node },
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
    minor: true,
    kind: "wide",
    cell: ({ closed_ms, close_reason, idle_ms }) => (
      <Lines detail={close_reason ?? `idle for ${formatSeconds(Math.floor(idle_ms / 1000))}`}>
        {closed_ms === null ? "Open" : `Closed ${formatRelative(closed_ms)}`}
      </Lines>
    ),
  },
];
