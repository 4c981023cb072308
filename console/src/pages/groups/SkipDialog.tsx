// Completes one record of a share group without a delivery.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import type { TopicPartition } from "../../api/partitions";
import { ConfirmDialog } from "../../components/Dialog";
import { toast } from "../../components/Toasts";
import { path } from "../../lib/query";

interface SkipDialogProps {
  groupId: string;
  record: TopicPartition & { offset: number | null };
  onClose: () => void;
}

export function SkipDialog({ groupId, record, onClose }: SkipDialogProps) {
  // The page keeps polling, and the oldest record may change meanwhile.
  const [{ topic, partition, offset }] = useState(record);
  const name = `offset ${offset} of ${topic}-${partition}`;
  const skip = async () => {
    await api.post(path`/groups/${groupId}/skip`, { topic, partition, offset });
    toast(`Skipped ${name}.`);
  };
  return (
    <ConfirmDialog title="Skip a record" submitLabel="Skip" onSubmit={skip} onClose={onClose}>
      <p>
        The record at <strong>{name}</strong> is not delivered again, and gets no dead letter. Other
        records keep their state, and the members can keep running.
      </p>
    </ConfirmDialog>
  );
}
