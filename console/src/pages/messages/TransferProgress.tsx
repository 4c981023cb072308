// Shared parts of the export and copy dialogs.
import type { ComponentChildren } from "preact";
import { Button } from "../../components/Button";
import { Dialog } from "../../components/Dialog";
import { Progress } from "../../components/Progress";
import { ErrorNotice } from "../../components/States";
import { formatTime } from "../../lib/format";
import type { Job } from "../../lib/job";
import type { Selection } from "./selection";
import type { Transfer } from "./transfer";

/** Names the selected records, such as "all records of partition 2 from offset 10". */
export function scopeOf({ isSearch, partition, topic, start, at }: Selection): string {
  return [
    isSearch ? "all matching records of" : "all records of",
    partition === "" ? topic : `partition ${partition}`,
    start === "offset" && `from offset ${at}`,
    start === "time" && `from ${formatTime(at)}`,
  ]
    .filter(Boolean)
    .join(" ");
}

const STATUS_LABELS = { running: "Running", done: "Done", cancelled: "Stopped", failed: "Failed" };

interface TransferProgressProps {
  title: string;
  job: Job<Transfer>;
  /** Shown beside Close once the job has ended. */
  action?: ComponentChildren;
  onClose: () => void;
  children?: ComponentChildren;
}

export function TransferProgress({ title, job, action, onClose, children }: TransferProgressProps) {
  const { status, progress } = job;
  const isRunning = status === "running";
  return (
    <Dialog
      title={title}
      onClose={onClose}
      footer={
        <>
          {!isRunning && action}
          <Button onClick={isRunning ? job.cancel : onClose}>{isRunning ? "Stop" : "Done"}</Button>
        </>
      }
    >
      <Progress
        label={title}
        fraction={progress?.fraction ?? (isRunning ? undefined : 0)}
        tone={status === "failed" ? "bad" : "accent"}
      />
      <p role="status">
        <strong>{STATUS_LABELS[status]}:</strong> {progress?.summary ?? "no records"}
      </p>
      <ErrorNotice error={job.error} />
      {children}
    </Dialog>
  );
}
