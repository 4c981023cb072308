// Restores a topic. The dialog stays open while it has losses, candidates or warnings to show.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import { Dialog, FormDialog } from "../../components/Dialog";
import { Checkbox, TextField } from "../../components/Fields";
import { Notice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { formatBytes } from "../../lib/format";
import { sleep } from "../../lib/timing";
import type { Operation, Status } from "./types";

const POLL_MS = 300;

async function runRestore(body: object): Promise<Operation> {
  const { id } = await api.post<{ id: string }>("/backups/restore", body);
  for (;;) {
    const { operations } = await api.get<Status>("/backups/status");
    const operation = operations.find((one) => one.id === id);
    if (operation === undefined) {
      throw new Error("The active controller has changed. See whether the topic exists.");
    }
    if (operation.state !== "running") {
      return operation;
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

export function RestoreDialog({ onClose }: { onClose: () => void }) {
  const [topic, setTopic] = useState("");
  const [newName, setNewName] = useState("");
  const [backup, setBackup] = useState("");
  const [noExpiry, setNoExpiry] = useState(false);
  const [lastUpload, setLastUpload] = useState(false);
  const [dryRun, setDryRun] = useState(false);
  const [acceptLoss, setAcceptLoss] = useState(false);
  const [result, setResult] = useState<Operation>();

  const submit = async () => {
    const operation = await runRestore({
      topic,
      new_name: newName || undefined,
      backup: backup || undefined,
      no_expiry: noExpiry,
      last_upload: lastUpload,
      dry_run: dryRun,
      accept_loss: acceptLoss,
    });
    setResult(operation);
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
      <div class="field-row">
        <TextField label="Topic" required value={topic} onChange={setTopic} />
        <TextField label="New name" placeholder="The same" value={newName} onChange={setNewName} />
      </div>
      <TextField
        label="Backup"
        placeholder="This cluster's newest"
        value={backup}
        onChange={setBackup}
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
