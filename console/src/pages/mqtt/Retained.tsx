import { Name } from "../../components/Layout";
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatBytes, formatRelative, formatTime } from "../../lib/format";

const POLL_MS = 3000;

interface Message {
  topic: string;
  user: string;
  qos: number;
  size_bytes: number;
  timestamp_ms: number;
  expiry_seconds: number | null;
}

const COLUMNS: Column<Message>[] = [
  { title: "Topic", kind: "wide", cell: ({ topic }) => <Name text={topic} /> },
  { title: "Publisher", kind: "wide", cell: ({ user }) => <Name text={user} /> },
  { title: "QoS", kind: "number", cell: ({ qos }) => qos },
  { title: "Size", kind: "number", cell: ({ size_bytes }) => formatBytes(size_bytes) },
  { title: "Published", cell: ({ timestamp_ms }) => formatRelative(timestamp_ms) },
  {
    title: "Expires",
    cell: ({ timestamp_ms, expiry_seconds }) =>
      expiry_seconds === null ? "Never" : formatTime(timestamp_ms + expiry_seconds * 1000),
  },
];

export function Retained() {
  return (
    <PagedList
      list={usePagedList<Message>("/mqtt/retained", { pollMs: POLL_MS })}
      noun="retained message"
      needs="Describe on the cluster"
      columns={COLUMNS}
      rowKey={({ topic }) => topic}
      empty={
        <Empty icon="mqtt" title="No retained messages">
          A new subscription gets the last retained message of each topic.
        </Empty>
      }
    />
  );
}
