// A group's lag over time and by partition.
import { partitionKey } from "../../api/partitions";
import { Chart } from "../../components/Chart";
import { DialogButton } from "../../components/DialogButton";
import { Segmented } from "../../components/Fields";
import { Card, Name } from "../../components/Layout";
import { TopicLink } from "../../components/links";
import { Meter } from "../../components/Meter";
import { LongTable } from "../../components/Pager";
import { SearchBox } from "../../components/SearchBox";
import { Empty, Notice } from "../../components/States";
import type { Column } from "../../components/Table";
import {
  formatCompact,
  formatCount,
  formatNumber,
  formatSeconds,
  formatTime,
  UNKNOWN,
} from "../../lib/format";
import { path } from "../../lib/query";
import { href, useQueryState } from "../../lib/router";
import { Gaps } from "./Gaps";
import { type Sample, seriesOf } from "./lagHistory";
import { Outcomes } from "./Outcomes";
import { SkipDialog } from "./SkipDialog";
import { type Group, type GroupOffset, type Holder, type Member } from "./types";
import { Waits } from "./Waits";

// Shorter transactions are routine.
const HELD_MS = 2000;
const ORDERS = [
  { value: "partition", label: "By partition" },
  { value: "lag", label: "Highest lag first" },
];

function ownersOf(members: Member[]): Map<string, Member[]> {
  const owners = new Map<string, Member[]>();
  for (const member of members) {
    for (const key of member.partitions.map(partitionKey)) {
      owners.set(key, [...(owners.get(key) ?? []), member]);
    }
  }
  return owners;
}

function Owners({ members: [first, ...others] }: { members: Member[] }) {
  if (first === undefined) {
    return <span class="muted">Unassigned</span>;
  }
  return (
    <Name text={others.length > 0 ? formatCount(others.length + 1, "member") : first.client_id} />
  );
}

/** Leads to the records that the group reads next. */
function Position({ topic, partition, offset }: GroupOffset) {
  if (offset === null) {
    return <>{UNKNOWN}</>;
  }
  const target = href(path`/topics/${topic}/messages`, { partition, from: "offset", at: offset });
  return (
    <a href={target} title="Show the records from this offset">
      {formatNumber(offset)}
    </a>
  );
}

function HeldNotices({ offsets }: { offsets: GroupOffset[] }) {
  const held = new Map<number, [Holder, GroupOffset]>();
  for (const offset of offsets) {
    if (offset.held_by && !held.has(offset.held_by.producer_id)) {
      held.set(offset.held_by.producer_id, [offset.held_by, offset]);
    }
  }
  return (
    <>
      {[...held.values()]
        .filter(([{ start_ms }]) => start_ms === null || Date.now() - start_ms > HELD_MS)
        .map(
          ([{ transactional_id: id, producer_id, client_id, start_ms }, { topic, partition }]) => (
            <Notice
              key={producer_id}
              tone="warn"
              action={id !== null && <a href={href(path`/transactions/${id}`)}>Details</a>}
            >
              {topic}-{partition} is held by{" "}
              {id === null ? `a transaction of producer ${producer_id}` : `transaction ${id}`}
              {client_id !== null && ` of client ${client_id}`}
              {start_ms !== null && ` since ${formatTime(start_ms)}`}. Consumers with read_committed
              wait until it ends.
            </Notice>
          ),
        )}
    </>
  );
}

function whyNoSkip({ lag, held_by }: GroupOffset): string | false {
  return held_by
    ? "An open transaction holds the next record."
    : !lag && (lag === null ? "The lag is unknown." : "The partition has no lag.");
}

function columnsOf(group: Group): Column<GroupOffset>[] {
  const { id, type, members, offsets } = group;
  const owners = ownersOf(members);
  const maxLag = offsets.reduce((max, { lag }) => Math.max(max, lag ?? 0), 0);
  const columns: Column<GroupOffset>[] = [
    { title: "Topic", kind: "wide", cell: ({ topic }) => <TopicLink name={topic} /> },
    { title: "Partition", kind: "number", cell: ({ partition }) => partition },
    {
      title: "Client",
      minor: true,
      kind: "wide",
      cell: (row) => <Owners members={owners.get(partitionKey(row)) ?? []} />,
    },
    {
      title: type === "share" ? "Start offset" : "Committed offset",
      minor: true,
      kind: "number",
      cell: (row) => <Position {...row} />,
    },
    { title: "Lag", kind: "number", cell: ({ lag }) => <Meter value={lag} max={maxLag} /> },
    {
      title: "Behind by",
      kind: "number",
      minor: true,
      cell: (row) => formatSeconds(row.lag_seconds),
    },
    {
      title: "Actions",
      minor: true,
      kind: "actions",
      cell: (row) => (
        <DialogButton
          needs={["READ", "GROUP", id]}
          small
          disabled={whyNoSkip(row)}
          dialog={(onClose) => <SkipDialog group={group} place={row} onClose={onClose} />}
        >
          Skip one
        </DialogButton>
      ),
    },
  ];
  // A share group has no next record; each of its open ones has a button.
  return type === "share" ? columns.slice(0, -1) : columns;
}

function Partitions({ group }: { group: Group }) {
  const [search, setSearch] = useQueryState("search");
  const [order, setOrder] = useQueryState("order", "partition");
  const rows = group.offsets.filter(({ topic }) =>
    topic.toLowerCase().includes(search.toLowerCase()),
  );
  if (order === "lag") {
    rows.sort((a, b) => (b.lag ?? -1) - (a.lag ?? -1));
  }
  return (
    <Card>
      <div class="toolbar">
        <SearchBox label="Search topics" value={search} onChange={setSearch} />
        <div class="push">
          <Segmented label="Order" options={ORDERS} value={order} onChange={setOrder} />
        </div>
      </div>
      <LongTable
        label="Lag by partition"
        columns={columnsOf(group)}
        rows={rows}
        rowKey={partitionKey}
        empty={<Empty icon="search" title="No matching topics" />}
      />
    </Card>
  );
}

export function Lag({ group, samples }: { group: Group; samples: Sample[] }) {
  if (group.offsets.length === 0) {
    return (
      <Card>
        <Empty title="No offsets">
          Lag appears here when the group reads a topic that you may describe.
        </Empty>
      </Card>
    );
  }
  return (
    <>
      <HeldNotices offsets={group.offsets} />
      <Partitions group={group} />
      {group.waits_for && <Waits group={group} waits={group.waits_for} />}
      <Gaps group={group} />
      <Outcomes group={group} />
      {samples.length > 1 && (
        <Card title="Lag over time" description="Sampled while this page is open." padded>
          <Chart
            label="Lag over time"
            times={samples.map(({ timeMs }) => timeMs)}
            series={seriesOf(samples)}
            format={formatCompact}
          />
        </Card>
      )}
    </>
  );
}
