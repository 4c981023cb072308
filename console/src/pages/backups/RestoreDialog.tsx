// Restores a topic. The dialog stays open while it has losses, candidates or warnings to show.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import type { Page } from "../../api/types";
import { Dialog, FormDialog } from "../../components/Dialog";
import { Checkbox, Select, TextField } from "../../components/Fields";
import { Notice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { formatBytes, formatTime } from "../../lib/format";
import { useApi, useLoad } from "../../lib/load";
import { sleep } from "../../lib/timing";
import type { Backup, Operation, Status } from "./types";

const POLL_MS = 300;
const BACKUPS_MAX = 10_000;

async function runRestore(body: object): Promise<Operation> {
  const { id, losses = [] } = await api.post<{ id: string; losses?: string[] }>(
    "/backups/restore",
    body,
  );
  for (;;) {
    const { operations } = await api.get<Status>("/backups/status");
    const operation = operations.find((one) => one.id === id);
    if (operation === undefined) {
      throw new Error("The active controller has changed. See whether the topic exists.");
    }
    if (operation.state !== "running") {
      return { ...operation, losses: [...operation.losses, ...losses] };
    }
    await sleep(POLL_MS, new AbortController().signal);
  }
}

function Report({ losses, notes }: Operation) {
  return (
    <>
      {losses.map((line) => (
        <Notice key={line} tone="warn">
          {line}
        </Notice>
      ))}
      {notes.map((line) => (
        <Notice key={line}>{line}</Notice>
      ))}
    </>
  );
}

const keyOf = ({ folder, name }: Backup) => `${folder}/${name}`;

/** The backups, newest first, and the topics of the chosen one or of this cluster's newest. */
function useBackups(key: string) {
  const list = useApi<Page<Backup>>("/backups", { query: { limit: BACKUPS_MAX } });
  const backups = [...(list.data?.items ?? [])].sort((a, b) => b.time_ms - a.time_ms);
  const chosen = backups.find((one) => keyOf(one) === key);
  const backup = (chosen ?? backups.find((one) => one.this_cluster))?.name;
  const topics = useLoad(
    async (signal) =>
      backup === undefined
        ? undefined
        : api.get<{ topic_names: string[] }>("/backups", { backup, limit: 1 }, signal),
    [backup],
  );
  return { backups, chosen, topics: topics.data?.topic_names ?? [] };
}

export function RestoreDialog({ onClose }: { onClose: () => void }) {
  const [topic, setTopic] = useState("");
  const [newName, setNewName] = useState("");
  const [backup, setBackup] = useState("");
  const [noExpiry, setNoExpiry] = useState(false);
  const [lastUpload, setLastUpload] = useState(false);
  const [dryRun, setDryRun] = useState(false);
  const [acceptLoss, setAcceptLoss] = useState(false);
  const [offsets, setOffsets] = useState<boolean>();
  const [last, setLast] = useState<{ form: string; operation: Operation }>();
  const { backups, chosen, topics } = useBackups(backup);
  const body = {
    topic,
    new_name: newName || undefined,
    backup: chosen?.name,
    folder: chosen?.this_cluster === false ? chosen.folder : undefined,
    no_expiry: noExpiry,
    last_upload: lastUpload,
    group_offsets: offsets ?? ["", topic].includes(newName),
  };
  const form = JSON.stringify(body);
  const result = last?.form === form ? last.operation : undefined;

  const submit = async () => {
    const operation = await runRestore({ ...body, dry_run: dryRun, accept_loss: acceptLoss });
    setLast({ form, operation });
    if (operation.error !== null) {
      throw new Error(`Cannot restore ${topic}: ${operation.error}.`);
    }
    if (!dryRun && operation.losses.length + operation.notes.length === 0) {
      toast(`Restoring ${newName || topic}.`);
      onClose();
    }
  };

  if (result?.state === "done" && result.operation === "restore") {
    return (
      <Dialog title={`Restoring ${newName || topic}`} onClose={onClose}>
        <Report {...result} />
      </Dialog>
    );
  }
  return (
    <FormDialog
      title="Restore topic"
      submitLabel={dryRun ? "Check" : "Restore"}
      staysOpen
      onSubmit={submit}
      onClose={onClose}
    >
      <Select
        label="Backup"
        options={[
          { value: "", label: "This cluster's newest" },
          ...backups.map((one) => ({
            value: keyOf(one),
            label: `${one.name}, ${formatTime(one.time_ms)}${one.this_cluster ? "" : ", of another cluster"}`,
          })),
        ]}
        value={backup}
        onChange={setBackup}
      />
      <div class="field-row">
        <TextField label="Topic" required suggestions={topics} value={topic} onChange={setTopic} />
        <TextField label="New name" placeholder="The same" value={newName} onChange={setNewName} />
      </div>
      <Checkbox
        label="Restore group offsets"
        hint="For the groups that have none in this topic."
        value={body.group_offsets}
        onChange={setOffsets}
      />
      <Checkbox
        label="Keep old records"
        hint="Sets retention.ms=-1."
        value={noExpiry}
        onChange={setNoExpiry}
      />
      <Checkbox
        label="Up to the last upload"
        hint="For a tiered topic."
        value={lastUpload}
        onChange={setLastUpload}
      />
      <Checkbox
        label="Dry run"
        hint="Reads all its objects, and changes nothing."
        value={dryRun}
        onChange={setDryRun}
      />
      <Checkbox
        label="Accept losses"
        hint="Restores the rest if records are missing."
        value={acceptLoss}
        onChange={setAcceptLoss}
      />
      {result?.state === "done" && (
        <Notice tone="good">
          {formatBytes(result.done_bytes)} can be restored from {result.backup ?? "its uploads"}.
        </Notice>
      )}
      {result && <Report {...result} />}
    </FormDialog>
  );
}
