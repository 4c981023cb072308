// How the records of a share group have ended, and its filter.
import { Card } from "../../components/Layout";
import { LongTable } from "../../components/Pager";
import type { Column } from "../../components/Table";
import { formatNumber } from "../../lib/format";
import type { Group } from "./types";

const OUTCOMES = [
  ["accepted", "Accepted"],
  ["filtered", "Filtered"],
  ["rejected", "Rejected"],
  ["given_up", "Given up at the delivery limit"],
  ["skipped", "Skipped"],
  ["deleted", "Deleted unread"],
] as const;

interface Row {
  label: string;
  count: number;
}

const COLUMNS: Column<Row>[] = [
  { title: "Outcome", kind: "wide", cell: ({ label }) => label },
  { title: "Records", kind: "number", cell: ({ count }) => formatNumber(count) },
];

export function Outcomes({ group }: { group: Group }) {
  const { outcomes = [], filter, matched = 0, filtered = 0 } = group;
  if (outcomes.length === 0 && filter === undefined) {
    return null;
  }
  const rows = OUTCOMES.map(([key, label]) => ({
    label,
    count: outcomes.reduce((sum, topic) => sum + topic[key], 0),
  }));
  const counts = `${formatNumber(matched)} matched, ${formatNumber(filtered)} filtered`;
  return (
    <Card title="Outcomes" description={filter && `Filter ${filter}: ${counts}.`}>
      <LongTable label="Outcomes" columns={COLUMNS} rows={rows} rowKey={({ label }) => label} />
    </Card>
  );
}
