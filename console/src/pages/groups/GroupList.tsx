import { Name } from "../../components/Layout";
import { Meter } from "../../components/Meter";
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatNumber, formatSeconds } from "../../lib/format";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import { StateBadge, TypeBadge } from "./badges";
import { formatLag, type GroupSummary } from "./types";

const POLL_MS = 5000;

const COLUMNS: Column<GroupSummary>[] = [
  {
    title: "Group",
    sort: "",
    kind: "wide",
    cell: ({ id }) => <Name text={id} href={href(path`/groups/${id}`)} />,
  },
  {
    title: "Type",
    minor: true,
    cell: ({ type, protocol }) => (
      <>
        <TypeBadge type={type} />{" "}
        {type === "classic" && protocol && protocol !== "consumer" && <Name text={protocol} />}
      </>
    ),
  },
  { title: "State", minor: true, cell: ({ state }) => <StateBadge state={state} /> },
  { title: "Members", kind: "number", minor: true, cell: ({ members }) => formatNumber(members) },
];

/** The columns for these rows; the meters are relative to the highest lag. */
export function columnsOf(groups: GroupSummary[]): Column<GroupSummary>[] {
  const maxLag = Math.max(0, ...groups.map(({ lag }) => lag ?? 0));
  return [
    ...COLUMNS,
    {
      title: "Lag",
      sort: "lag",
      kind: "number",
      cell: (row) => <Meter value={row.lag} max={maxLag} text={formatLag(row)} />,
    },
    {
      title: "Behind by",
      sort: "lag_seconds",
      kind: "number",
      cell: (row) => formatSeconds(row.lag_seconds),
    },
  ];
}

export function GroupList() {
  const list = usePagedList<GroupSummary>("/groups", { query: { details: true }, pollMs: POLL_MS });
  return (
    <PagedList
      list={list}
      noun="group"
      columns={columnsOf(list.data?.items ?? [])}
      rowKey={({ id }) => id}
      empty={
        <Empty icon="groups" title="No groups">
          A group appears when a consumer joins it or commits an offset. With ACLs, you see the
          groups that you may describe.
        </Empty>
      }
    />
  );
}
