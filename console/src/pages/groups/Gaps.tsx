// The records that a group has missed, and the replay of those that a queue has given up.
import { api } from "../../api/client";
import { ConfirmDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { Card } from "../../components/Layout";
import { TopicLink } from "../../components/links";
import { LongTable } from "../../components/Pager";
import { Notice } from "../../components/States";
import type { Column } from "../../components/Table";
import { toast } from "../../components/Toasts";
import { formatCount, formatNumber, formatTime, formatWords } from "../../lib/format";
import { path } from "../../lib/query";
import type { Gap, Group } from "./types";

const COLUMNS: Column<Gap>[] = [
  { title: "Topic", cell: ({ topic }) => <TopicLink name={topic} /> },
  { title: "Partition", kind: "number", cell: ({ partition }) => partition },
  { title: "Offsets", cell: (gap) => `${gap.first_offset} to ${gap.last_offset}` },
  { title: "Missed", kind: "number", cell: ({ missed }) => formatNumber(missed) },
  {
    title: "Cause",
    kind: "wide",
    cell: ({ cause, by }) => formatWords(cause) + (by === null ? "" : ` by ${by}`),
  },
  { title: "Found", minor: true, cell: ({ time_ms }) => formatTime(time_ms) },
];

function ReplayDialog({ groupId, onClose }: { groupId: string; onClose: () => void }) {
  const replay = async () => {
    const target = path`/groups/${groupId}/replay`;
    const { replayed, merged } = await api.post<{ replayed: number; merged: number }>(target, {});
    const rest = merged > 0 ? ` ${formatNumber(merged)} lie in merged gaps; see ottla replay.` : "";
    toast(`Replayed ${formatCount(replayed, "record")}.${rest}`);
  };
  return (
    <ConfirmDialog title="Replay records" submitLabel="Replay" onSubmit={replay} onClose={onClose}>
      <p>
        The group gets the records again that it has given up, as far as they still exist. Records
        that its members are working on in those partitions are delivered again too.
      </p>
    </ConfirmDialog>
  );
}

export function Gaps({ group }: { group: Group }) {
  const { id, gaps = [], gaps_omitted = 0 } = group;
  if (gaps === null) {
    return <Notice tone="warn">It is not known whether this group has missed records.</Notice>;
  }
  if (gaps.length === 0) {
    return null;
  }
  const older = gaps_omitted > 0 ? ` ${formatCount(gaps_omitted, "older gap")} not shown.` : "";
  return (
    <Card
      title="Gaps"
      description={`The records that this group has missed.${older}`}
      actions={
        gaps.some(({ cause }) => cause === "given_up") && (
          <DialogButton
            needs={["READ", "GROUP", id]}
            small
            dialog={(onClose) => <ReplayDialog groupId={id} onClose={onClose} />}
          >
            Replay
          </DialogButton>
        )
      }
    >
      <LongTable
        label="Gaps"
        columns={COLUMNS}
        rows={gaps}
        rowKey={(gap) => `${gap.topic} ${gap.partition} ${gap.first_offset}`}
      />
    </Card>
  );
}
