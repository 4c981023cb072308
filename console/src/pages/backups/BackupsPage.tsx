// #/backups: the backups in the remote store, and what is running.
import { api, toError } from "../../api/client";
import { ALTER_CLUSTER } from "../../api/permissions";
import { Badge } from "../../components/Badge";
import { Button } from "../../components/Button";
import { DialogButton } from "../../components/DialogButton";
import { Name, PageHeader } from "../../components/Layout";
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty, Notice } from "../../components/States";
import type { Column } from "../../components/Table";
import { toast } from "../../components/Toasts";
import { formatBytes, formatNumber, formatTime, formatWords } from "../../lib/format";
import { useApi } from "../../lib/load";
import { RestoreDialog } from "./RestoreDialog";
import type { Backup, Status } from "./types";

const POLL_MS = 3000;

const COLUMNS: Column<Backup>[] = [
  { title: "Name", kind: "wide", cell: ({ name }) => <Name text={name} /> },
  { title: "Time", cell: ({ time_ms }) => formatTime(time_ms) },
  {
    title: "Origin",
    cell: ({ this_cluster, scheduled }) => (
      <Badge>{this_cluster ? (scheduled ? "Scheduled" : "Manual") : "Other cluster"}</Badge>
    ),
  },
  {
    title: "State",
    cell: ({ state }) => (
      <Badge dot tone={state === "complete" ? "good" : "bad"}>
        {formatWords(state)}
      </Badge>
    ),
  },
  { title: "Topics", kind: "number", cell: ({ topics }) => formatNumber(topics) },
  { title: "Size", kind: "number", cell: ({ size_bytes }) => formatBytes(size_bytes) },
  { title: "Uploaded", kind: "number", cell: ({ uploaded_bytes }) => formatBytes(uploaded_bytes) },
];

function Activity({ status: { operations, restores } }: { status: Status }) {
  const last = operations.filter(({ operation }) => operation === "create").pop();
  return (
    <>
      {last?.state === "running" && (
        <Notice>
          A backup is running: {formatBytes(last.done_bytes)} so far. {last.error}
        </Notice>
      )}
      {last?.state === "failed" && (
        <Notice tone="warn">The last backup failed: {last.error}</Notice>
      )}
      {restores.map(({ topic, done_bytes, size_bytes, error, blocked }) => (
        <Notice key={topic} tone={blocked ? "warn" : "neutral"}>
          Restoring {topic}: {formatBytes(done_bytes)} of {formatBytes(size_bytes)}. {error}
        </Notice>
      ))}
    </>
  );
}

export function BackupsPage() {
  const list = usePagedList<Backup>("/backups", { pollMs: POLL_MS });
  const status = useApi<Status>("/backups/status", { pollMs: POLL_MS });
  const create = () =>
    void api
      .post("/backups")
      .then(status.reload, (error: unknown) => toast(toError(error).message, "bad"));
  return (
    <>
      <PageHeader
        title="Backups"
        description="A backup holds the topics, group offsets and settings of the whole cluster."
        actions={
          <>
            <DialogButton
              needs={ALTER_CLUSTER}
              dialog={(onClose) => <RestoreDialog onClose={onClose} />}
            >
              Restore topic
            </DialogButton>
            <Button writes needs={ALTER_CLUSTER} kind="primary" icon="plus" onClick={create}>
              Back up now
            </Button>
          </>
        }
      />
      {status.data && <Activity status={status.data} />}
      <PagedList
        list={list}
        noun="backup"
        needs="Describe on the cluster"
        columns={COLUMNS}
        rowKey={({ folder, name }) => folder + name}
        empty={
          <Empty icon="download" title="No backups">
            Backups need ottla.remote.url on all nodes.
          </Empty>
        }
      />
    </>
  );
}
