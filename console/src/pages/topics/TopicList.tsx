import type { TopicSummary } from "../../api/types";
import { DialogButton } from "../../components/DialogButton";
import { Checkbox } from "../../components/Fields";
import { Name, PageHeader } from "../../components/Layout";
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatByteRate, formatSizes, formatNumber, UNKNOWN } from "../../lib/format";
import { path } from "../../lib/query";
import { href, setQuery, useRoute } from "../../lib/router";
import { CreateTopicDialog } from "./CreateTopicDialog";
import { TopicMarks } from "./marks";
import { retentionOf } from "./retention";
import { TopicHealth } from "./TopicHealth";

const POLL_MS = 10_000;

const COLUMNS: Column<TopicSummary>[] = [
  {
    title: "Name",
    sort: "",
    kind: "wide",
    cell: (topic) => (
      <div class="topic-name">
        <Name text={topic.name} href={href(path`/topics/${topic.name}`)} />
        <TopicMarks topic={topic} />
      </div>
    ),
  },
  {
    title: "Partitions",
    kind: "number",
    minor: true,
    cell: (topic) => formatNumber(topic.partition_count),
  },
  { title: "Replicas", kind: "number", minor: true, cell: (topic) => topic.replication_factor },
  { title: "Records", kind: "number", minor: true, cell: (topic) => formatNumber(topic.records) },
  {
    title: "Size",
    sort: "size",
    kind: "number",
    cell: (topic) => formatSizes(topic.size_bytes, topic.remote_size_bytes),
  },
  {
    title: "In",
    sort: "bytes_in",
    minor: true,
    kind: "number",
    cell: (topic) => formatByteRate(topic.bytes_in),
  },
  {
    title: "Out",
    sort: "bytes_out",
    minor: true,
    kind: "number",
    cell: (topic) => formatByteRate(topic.bytes_out),
  },
  { title: "Retention", minor: true, cell: (topic) => retentionOf(topic) ?? UNKNOWN },
  { title: "State", cell: (topic) => <TopicHealth topic={topic} /> },
];

export function TopicList() {
  const internal = useRoute().query.internal === "true";
  const list = usePagedList<TopicSummary>("/topics", {
    query: { internal, details: true },
    pollMs: POLL_MS,
  });
  return (
    <>
      <PageHeader
        title="Topics"
        actions={
          <DialogButton
            needs={["CREATE", "TOPIC"]}
            kind="primary"
            icon="plus"
            dialog={(close) => <CreateTopicDialog onClose={close} />}
          >
            Create topic
          </DialogButton>
        }
      />
      <PagedList
        list={list}
        noun="topic"
        columns={COLUMNS}
        rowKey={({ name }) => name}
        toolbar={
          <Checkbox
            label="Show internal topics"
            value={internal}
            onChange={(isOn) => setQuery({ internal: isOn || "", after: "" }, { replace: true })}
          />
        }
        empty={
          <Empty icon="topics" title="No topics yet">
            Create a topic to start. If ACLs apply, only the topics that you may describe are
            listed.
          </Empty>
        }
      />
    </>
  );
}
