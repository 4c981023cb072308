// The retained messages, and the payload of one.
import { api } from "../../api/client";
import { ALTER_CLUSTER } from "../../api/permissions";
import { ConfirmDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { Facts, Name } from "../../components/Layout";
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { fromBase64 } from "../../lib/bytes";
import { formatBytes, formatRelative, formatTime } from "../../lib/format";
import { path } from "../../lib/query";
import { PayloadView } from "../messages/PayloadView";
import { DetailsButton } from "./DetailsButton";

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

function textOrBytes(base64: string): string | Uint8Array {
  const bytes = fromBase64(base64);
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return bytes;
  }
}

function Actions({ topic, onDeleted }: { topic: string; onDeleted: () => void }) {
  const resource = path`/mqtt/retained/${topic}`;
  return (
    <>
      <DetailsButton<Message & { client_id: string; payload_base64: string }>
        label="View"
        title="Retained message"
        path={resource}
        needs="Read on its Kafka topic"
      >
        {({ client_id, timestamp_ms, payload_base64 }) => (
          <>
            <Facts
              items={[
                ["Topic", <Name text={topic} />],
                ["Client id", <Name text={client_id} />],
                ["Published", formatTime(timestamp_ms)],
              ]}
            />
            <PayloadView part="value" payload={textOrBytes(payload_base64)} fileName="retained" />
          </>
        )}
      </DetailsButton>{" "}
      <DialogButton
        needs={ALTER_CLUSTER}
        small
        dialog={(onClose) => (
          <ConfirmDialog
            title="Delete retained message"
            submitLabel="Delete"
            onSubmit={() => api.delete(resource).then(onDeleted)}
            onClose={onClose}
          >
            <Name text={topic} />
            <p>New subscriptions no longer get it. Present subscribers are not notified.</p>
          </ConfirmDialog>
        )}
      >
        Delete
      </DialogButton>
    </>
  );
}

export function Retained() {
  const list = usePagedList<Message>("/mqtt/retained", { pollMs: POLL_MS });
  const actions = ({ topic }: Message) => <Actions topic={topic} onDeleted={list.reload} />;
  return (
    <PagedList
      list={list}
      noun="retained message"
      needs="Describe on the cluster"
      columns={[...COLUMNS, { title: "Actions", kind: "actions", cell: actions }]}
      rowKey={({ topic }) => topic}
      empty={
        <Empty icon="mqtt" title="No retained messages">
          A new subscription gets the last retained message of each topic.
        </Empty>
      }
    />
  );
}
