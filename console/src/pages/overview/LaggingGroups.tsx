// The groups that are furthest behind. Without any, the overview has no such card.
import type { Page } from "../../api/types";
import { Card } from "../../components/Layout";
import { Table } from "../../components/Table";
import { formatCount } from "../../lib/format";
import { useApi } from "../../lib/load";
import { href } from "../../lib/router";
import { columnsOf } from "../groups/GroupList";
import type { GroupSummary } from "../groups/types";

/** The sort describes every group. */
const POLL_MS = 30_000;
const QUERY = { details: true, sort: "lag_seconds", limit: 5 };

function useGroups(active: boolean) {
  return useApi<Page<GroupSummary>>("/groups", { query: { ...QUERY, active }, pollMs: POLL_MS })
    .data;
}

export function LaggingGroups() {
  const [running, page] = [useGroups(true), useGroups(false)];
  // Running groups come first, so that abandoned ones cannot hide one that is stuck.
  const found = [...(running?.items ?? []), ...(page?.items ?? [])];
  const rows = [...new Map(found.map((group) => [group.id, group])).values()]
    .filter(({ lag_seconds, lag_at_least }) => Boolean(lag_seconds) || lag_at_least !== undefined)
    .slice(0, QUERY.limit);
  if (page === undefined || rows.length === 0) {
    return null;
  }
  return (
    <Card
      title="Groups that are behind"
      description={
        page.unsorted
          ? `${formatCount(page.unsorted, "group")} could not be read in time.`
          : undefined
      }
      actions={<a href={href("/groups", { sort: QUERY.sort })}>All groups</a>}
    >
      <Table
        label="Groups that are behind"
        columns={columnsOf(rows)}
        rows={rows}
        rowKey={({ id }) => id}
      />
    </Card>
  );
}
