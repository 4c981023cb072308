import { TopicLink } from "../../components/links";
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatNumber } from "../../lib/format";

const POLL_MS = 3000;

interface Delayed {
  topic: string;
  waiting: number;
}

const COLUMNS: Column<Delayed>[] = [
  { title: "Topic", kind: "wide", cell: ({ topic }) => <TopicLink name={topic} /> },
  { title: "Waiting records", kind: "number", cell: ({ waiting }) => formatNumber(waiting) },
];

export function DelayedRecords() {
  const list = usePagedList<Delayed>("/delayed", { pollMs: POLL_MS });
  return (
    <PagedList
      list={list}
      noun="topic"
      partial="A broker did not respond, so more records may be waiting."
      columns={COLUMNS}
      rowKey={({ topic }) => topic}
      toolbar={
        <span class="field-hint push">
          A record gets its offset, and counts as lag, when it is due.
        </span>
      }
      empty={
        <Empty title="No delayed records are waiting">
          To delay a record, produce it with the header <code>ottla-delay-ms</code> or{" "}
          <code>ottla-deliver-at</code>.
        </Empty>
      }
    />
  );
}
