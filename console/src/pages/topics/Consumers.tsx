// The groups that read a topic.
import { Card, Name } from "../../components/Layout";
import { LongTable } from "../../components/Pager";
import { Empty, Loaded, Notice } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatNumber, formatSeconds } from "../../lib/format";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import { StateBadge, TypeBadge } from "../groups/badges";
import { formatLag, type GroupSummary } from "../groups/types";

/** The broker describes every group for this list, so it is polled rarely. */
const POLL_MS = 15_000;

type Consumer = Omit<GroupSummary, "protocol">;

const COLUMNS: Column<Consumer>[] = [
  {
    title: "Group",
    kind: "wide",
    cell: ({ id }) => <Name text={id} href={href(path`/groups/${id}`)} />,
  },
  { title: "Type", cell: ({ type }) => <TypeBadge type={type} /> },
  { title: "State", cell: ({ state }) => <StateBadge state={state} /> },
  { title: "Members", kind: "number", cell: ({ members }) => formatNumber(members) },
  { title: "Lag on this topic", kind: "number", cell: formatLag },
  { title: "Behind by", kind: "number", cell: (row) => formatSeconds(row.lag_seconds) },
];

export function Consumers({ topic }: { topic: string }) {
  const load = useApi<{ items: Consumer[]; complete: boolean }>(path`/topics/${topic}/groups`, {
    pollMs: POLL_MS,
  });
  return (
    <Card>
      <Loaded load={load} what="the consumers">
        {({ items, complete }) => (
          <>
            {!complete && (
              <Notice tone="warn">
                Not every group could be described, so some may be missing.
              </Notice>
            )}
            <LongTable
              label="Consumers"
              columns={COLUMNS}
              rows={items}
              rowKey={({ id }) => id}
              empty={
                <Empty icon="groups" title="No consumers">
                  A group appears here when it is assigned a partition of this topic or commits an
                  offset for one.
                </Empty>
              }
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}
