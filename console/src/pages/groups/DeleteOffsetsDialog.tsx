// Deletes a group's offsets in one topic.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import { ConfirmDialog } from "../../components/Dialog";
import { Select } from "../../components/Fields";
import { Notice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { path } from "../../lib/query";
import { type Group, topicsOf } from "./types";

interface DeleteOffsetsProps {
  group: Group;
  onDone: () => void;
  onClose: () => void;
}

export function DeleteOffsetsDialog({ group, onDone, onClose }: DeleteOffsetsProps) {
  const isInUse = (name: string) =>
    group.members.some(
      ({ partitions }) => group.type === "share" || partitions.some((one) => one.topic === name),
    );
  const [topics] = useState(() => topicsOf(group));
  const [topic, setTopic] = useState(
    () => topics.find((name) => !isInUse(name)) ?? topics[0] ?? "",
  );
  const remove = async () => {
    await api.delete(path`/groups/${group.id}/offsets`, { topic });
    toast(`Deleted the offsets in ${topic}.`);
    onDone();
  };
  return (
    <ConfirmDialog
      title="Delete offsets"
      submitLabel="Delete"
      canSubmit={!isInUse(topic)}
      onSubmit={remove}
      onClose={onClose}
    >
      <Select
        label="Topic"
        options={topics.map((value) => ({ value, label: value }))}
        value={topic}
        onChange={setTopic}
      />
      <p>
        <strong>{group.id}</strong> forgets its position in this topic, which then adds no lag. If
        it reads the topic again, it starts where its offset reset policy says.
      </p>
      {topics.length === 1 && group.members.length === 0 && group.type !== "share" && (
        <Notice tone="warn">These are its last offsets, so the group is removed too.</Notice>
      )}
      {isInUse(topic) && (
        <Notice tone="warn">
          Stop the members {group.type !== "share" && "that read this topic"} first.
        </Notice>
      )}
    </ConfirmDialog>
  );
}
