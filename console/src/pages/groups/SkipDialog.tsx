// Skips one record for a group. The request names its offset, so that no other record is hit.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import { partitionKey, type TopicPartition } from "../../api/partitions";
import { ConfirmDialog } from "../../components/Dialog";
import { usePreview } from "../../components/Preview";
import { ErrorNotice, Loading } from "../../components/States";
import { toast } from "../../components/Toasts";
import { path } from "../../lib/query";
import { RunningMembers } from "./RunningMembers";
import type { Group } from "./types";

interface SkipDialogProps {
  group: Group;
  place: TopicPartition;
  /** An open record of a share group. Without it, the group's next record is looked up once. */
  offset?: number;
  onClose: () => void;
}

export function SkipDialog({ group, place, offset: chosen, onClose }: SkipDialogProps) {
  const { topic, partition } = place;
  const target = path`/groups/${group.id}/skip`;
  const isQueue = group.type === "share";
  const next = usePreview<{ offset: number }>(target, isQueue ? undefined : { topic, partition });
  const [force, setForce] = useState(false);
  const offset = chosen ?? next.data?.offset;
  const name = `offset ${offset} of ${partitionKey(place)}`;
  const skip = async () => {
    await api.post(target, { topic, partition, offset, force });
    toast(`Skipped ${name}.`);
  };
  return (
    <ConfirmDialog
      title="Skip a record"
      submitLabel="Skip"
      canSubmit={offset !== undefined && (isQueue || force || group.members.length === 0)}
      onSubmit={skip}
      onClose={onClose}
    >
      {offset === undefined ? (
        next.loading && <Loading />
      ) : (
        <p>
          The record at <strong>{name}</strong> is not delivered again
          {isQueue
            ? ", and gets no dead letter. Other records keep their state, and the members can keep running."
            : ". If the group has passed it by then, nothing changes."}
        </p>
      )}
      <ErrorNotice error={next.error} />
      {!isQueue && <RunningMembers group={group} force={force} onChange={setForce} />}
    </ConfirmDialog>
  );
}
