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

export function LaggingGroups() {
  const page = useApi<Page<GroupSummary>>("/groups", { query: QUERY, pollMs: POLL_MS }).data;
  const rows = page?.items.filter(({ lag_seconds }) => Boolean(lag_seconds)) ?? [];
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
