import { useState } from "preact/hooks";
import type { Topic } from "../../api/types";
import { DialogButton } from "../../components/DialogButton";
import { PageHeader, Tabs } from "../../components/Layout";
import { NotFound } from "../../components/NotFound";
import { Settings } from "../../components/Settings";
import { Loaded } from "../../components/States";
import { formatSizes, formatCount, sumOf } from "../../lib/format";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import { SlowRequests } from "../clients/SlowRequests";
import { Messages } from "../messages/Messages";
import { ProduceDialog } from "../messages/ProduceDialog";
import { Consumers } from "./Consumers";
import { GuardsDialog } from "./GuardsDialog";
import { TopicMarks, whyForbidden } from "./marks";
import { Partitions, recordsOf } from "./Partitions";
import { Producers } from "./Producers";
import { retentionOf } from "./retention";
import {
  AddPartitionsDialog,
  DeleteTopicDialog,
  ReplicationDialog,
  TruncateDialog,
} from "./TopicDialogs";
import { TopicHealth } from "./TopicHealth";
import { TopicUse } from "./TopicUse";

const POLL_MS = 5000;

const TABS = [
  { id: "messages", label: "Messages" },
  { id: "partitions", label: "Partitions" },
  { id: "producers", label: "Producers" },
  { id: "consumers", label: "Consumers" },
  { id: "slow", label: "Slow requests" },
  { id: "settings", label: "Settings" },
];

const ACTIONS = [
  { label: "Add partitions", Dialog: AddPartitionsDialog, operation: "ALTER" },
  { label: "Replication", Dialog: ReplicationDialog, operation: "ALTER" },
  { label: "Guards", Dialog: GuardsDialog, operation: "ALTER_CONFIGS" },
  { label: "Truncate", Dialog: TruncateDialog, operation: "DELETE", destroys: true },
  { label: "Delete", Dialog: DeleteTopicDialog, operation: "DELETE", icon: "trash" },
  { label: "Produce", Dialog: ProduceDialog, operation: "WRITE", kind: "primary", icon: "send" },
] as const;

function summaryOf(topic: Topic): string {
  const { partitions, replication_factor } = topic;
  const retention = retentionOf(topic);
  const records = sumOf(partitions.map(recordsOf));
  const bytes = sumOf(partitions.map((partition) => partition.size_bytes));
  const remoteBytes = sumOf(partitions.map((partition) => partition.remote_size_bytes ?? 0));
  return [
    formatCount(partitions.length, "partition"),
    `replication factor ${replication_factor}`,
    records !== null && formatCount(records, "record"),
    bytes !== null && formatSizes(bytes, remoteBytes),
    retention && `retention: ${retention}`,
  ]
    .filter(Boolean)
    .join(" · ");
}

export function TopicPage({ name, tab }: { name: string; tab: string }) {
  const base = path`/topics/${name}`;
  const load = useApi<Topic>(base, { pollMs: POLL_MS });
  const [revision, setRevision] = useState(0);
  const onChanged = () => {
    load.reload();
    setRevision((count) => count + 1);
  };
  if (!TABS.some(({ id }) => id === tab)) {
    return <NotFound />;
  }
  const { data } = load;
  return (
    <>
      <PageHeader
        title={name}
        parent={{ label: "Topics", href: href("/topics") }}
        badges={
          data && (
            <>
              <TopicHealth topic={data} />
              <TopicMarks topic={data} />
            </>
          )
        }
        description={data && summaryOf(data)}
        actions={
          data &&
          !data.internal &&
          ACTIONS.map(({ label, Dialog, operation, ...look }) => (
            <DialogButton
              needs={
                Dialog === ReplicationDialog ? [operation, "CLUSTER"] : [operation, "TOPIC", name]
              }
              key={label}
              disabled={whyForbidden(data, operation)}
              {...look}
              dialog={(close) => <Dialog topic={data} onChanged={onChanged} onClose={close} />}
            >
              {label}
            </DialogButton>
          ))
        }
      />
      <Loaded load={load} what="this topic" needs="Describe on the topic" framed>
        {(topic) => (
          <>
            <Tabs
              label="Topic"
              current={tab}
              tabs={TABS.map((one) => ({ ...one, href: href(`${base}/${one.id}`) }))}
            />
            {tab === "messages" && (
              <Messages topic={topic} revision={revision} onChanged={onChanged} />
            )}
            {tab === "partitions" && <Partitions topic={topic} />}
            {(tab === "producers" || tab === "consumers") && <TopicUse topic={name} />}
            {tab === "producers" && <Producers topic={name} />}
            {tab === "consumers" && <Consumers topic={name} />}
            {tab === "slow" && <SlowRequests topic={name} />}
            {tab === "settings" && (
              <Settings
                key={revision}
                path={`${base}/configs`}
                ownSource="DYNAMIC_TOPIC_CONFIG"
                changeNeeds={["ALTER_CONFIGS", "TOPIC", name]}
                needs="DescribeConfigs on the topic"
              />
            )}
          </>
        )}
      </Loaded>
    </>
  );
}
