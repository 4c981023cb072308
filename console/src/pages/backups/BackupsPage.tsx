// #/backups: the backups in the remote store, and what is running.
import { api } from "../../api/client";
import { ALTER_CLUSTER } from "../../api/permissions";
import type { Page } from "../../api/types";
import { Badge } from "../../components/Badge";
import { Button } from "../../components/Button";
import { DialogButton } from "../../components/DialogButton";
import { Name, PageHeader } from "../../components/Layout";
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty, ErrorNotice, Notice } from "../../components/States";
import type { Column } from "../../components/Table";
import { useAction } from "../../lib/action";
import { formatBytes, formatNumber, formatTime, formatWords } from "../../lib/format";
import { useApi } from "../../lib/load";
import { sleep } from "../../lib/timing";
import { RestoreDialog } from "./RestoreDialog";
import type { Backup, Status } from "./types";

const POLL_MS = 3000;
const DOUBLE_CLICK_MS = 600;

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
  const page: (Page<Backup> & { has_store?: boolean }) | undefined = list.data;
  const isRunning = status.data?.operations.some(
    ({ operation, state }) => operation === "create" && state === "running",
  );
  const noStore = page?.has_store === false && "Backups need ottla.remote.url on all nodes.";
  // The button stays pending for a moment, so that a double click starts one backup.
  const create = useAction(async () => {
    await api.post("/backups");
    status.reload();
    await sleep(DOUBLE_CLICK_MS, new AbortController().signal);
  });
  return (
    <>
      <PageHeader
        title="Backups"
        description="A backup holds the topics, group offsets and settings of the whole cluster."
        actions={
          <>
            <DialogButton
              needs={ALTER_CLUSTER}
              disabled={noStore}
              dialog={(onClose) => <RestoreDialog onClose={onClose} />}
            >
              Restore topic
            </DialogButton>
            <Button
              writes
              needs={ALTER_CLUSTER}
              kind="primary"
              icon="plus"
              disabled={noStore || (isRunning && "A backup is running.")}
              pending={create.pending}
              onClick={create.run}
            >
              Back up now
            </Button>
          </>
        }
      />
      <ErrorNotice error={create.error} />
      {status.data && <Activity status={status.data} />}
      <PagedList
        list={list}
        noun="backup"
        needs="Describe on the cluster"
        columns={COLUMNS}
        rowKey={({ folder, name }) => folder + name}
        empty={
          <Empty icon="download" title="No backups">
            {noStore || "Back up now, or set ottla.backup.interval.ms."}
          </Empty>
        }
      />
    </>
  );
}
