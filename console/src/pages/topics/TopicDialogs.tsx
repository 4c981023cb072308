// The dialogs that change an existing topic.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import type { Topic } from "../../api/types";
import { ConfirmDialog, FormDialog } from "../../components/Dialog";
import { TextField } from "../../components/Fields";
import { GuardedDialog } from "../../components/GuardedDialog";
import { PartitionSelect } from "../../components/PartitionSelect";
import { Notice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { formatCount } from "../../lib/format";
import { path } from "../../lib/query";
import { href, navigate } from "../../lib/router";

export interface TopicDialogProps {
  topic: Topic;
  onChanged: () => void;
  onClose: () => void;
}

export function AddPartitionsDialog({ topic, onChanged, onClose }: TopicDialogProps) {
  const [total, setTotal] = useState(String(topic.partition_count + 1));
  const add = async (accept_loss: boolean) => {
    await api.post(path`/topics/${topic.name}/partitions`, { total: Number(total), accept_loss });
    toast(`${topic.name} now has ${formatCount(Number(total), "partition")}.`);
    onChanged();
  };
  return (
    <GuardedDialog
      typedName={topic.name}
      title="Add partitions"
      submitLabel="Add"
      onSubmit={add}
      onClose={onClose}
    >
      <TextField
        label="New total"
        hint={`The topic has ${formatCount(topic.partition_count, "partition")}.`}
        type="number"
        required
        min={topic.partition_count + 1}
        value={total}
        onChange={setTotal}
      />
      <Notice tone="warn">
        Partitions cannot be removed later. New records may go to another partition than older ones
        with the same key.
      </Notice>
    </GuardedDialog>
  );
}

export function ReplicationDialog({ topic, onChanged, onClose }: TopicDialogProps) {
  const [factor, setFactor] = useState(String(topic.replication_factor));
  const change = async () => {
    await api.post(path`/topics/${topic.name}/replicas`, { replication_factor: Number(factor) });
    toast(`Changing the replication factor of ${topic.name} to ${factor}.`);
    onChanged();
  };
  return (
    <FormDialog title="Change replication" submitLabel="Change" onSubmit={change} onClose={onClose}>
      <TextField
        label="Replication factor"
        hint="A partition needs a majority of its replicas: 3 survive the loss of one broker, and 2 do not."
        type="number"
        required
        min={1}
        value={factor}
        onChange={setFactor}
      />
      <p>Clients keep working. The Balancing tab of the cluster shows the progress.</p>
    </FormDialog>
  );
}

export function TruncateDialog({ topic, onChanged, onClose }: TopicDialogProps) {
  const [partition, setPartition] = useState("");
  const [offset, setOffset] = useState("");
  // Offsets of different partitions are unrelated, so one applies to a single partition only.
  const before = partition === "" ? "" : offset;
  const truncate = async () => {
    await api.delete(path`/topics/${topic.name}/records`, { partition, before: before || -1 });
    toast(`Truncated ${topic.name}.`);
    onChanged();
  };
  return (
    <ConfirmDialog
      title="Truncate topic"
      submitLabel="Delete records"
      typedName={topic.name}
      onSubmit={truncate}
      onClose={onClose}
    >
      <div class="field-row">
        <PartitionSelect
          topic={topic}
          anyLabel="All partitions"
          value={partition}
          onChange={setPartition}
        />
        <TextField
          label="Before offset"
          type="number"
          min={0}
          placeholder="End of the log"
          disabled={partition === ""}
          value={before}
          onChange={setOffset}
        />
      </div>
      <p>
        This permanently deletes{" "}
        {before === "" ? "all records" : `the records before offset ${before}`} of{" "}
        {partition === "" ? "every partition" : `partition ${partition}`}. The topic and its
        settings stay.
      </p>
    </ConfirmDialog>
  );
}

export function DeleteTopicDialog({ topic, onClose }: TopicDialogProps) {
  const remove = async () => {
    await api.delete(path`/topics/${topic.name}`);
    toast(`Deleted topic ${topic.name}.`);
    navigate(href("/topics"), { replace: true });
  };
  return (
    <ConfirmDialog
      title="Delete topic"
      submitLabel="Delete topic"
      typedName={topic.name}
      onSubmit={remove}
      onClose={onClose}
    >
      <p>This permanently deletes the topic with its records, settings and committed offsets.</p>
    </ConfirmDialog>
  );
}
