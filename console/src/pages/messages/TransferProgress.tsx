// Shared parts of the export, import and copy dialogs.
import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";
import { Button } from "../../components/Button";
import { Dialog } from "../../components/Dialog";
import { Progress } from "../../components/Progress";
import { ErrorNotice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { formatTime } from "../../lib/format";
import { type Job, useJob } from "../../lib/job";
import { LeftOut } from "./Results";
import type { Selection } from "./selection";
import type { Transfer } from "./transfer";

/** Names the selected records, such as "all records of partition 2 from offset 10". */
export function nameOf({ isSearch, partition, topic, start, at, to }: Selection): string {
  const position = (value: number) => (start === "time" ? formatTime(value) : `offset ${value}`);
  return [
    isSearch ? "all matching records of" : "all records of",
    partition === "" ? topic : `partition ${partition}`,
    (start === "offset" || start === "time") && `from ${position(at)}`,
    to !== undefined && `and before ${position(to)}`,
  ]
    .filter(Boolean)
    .join(" ");
}

function verdictOf({ status, progress }: Job<Transfer>): string {
  if (status === "running" || status === "failed") {
    return status === "running" ? "Running" : "Failed";
  }
  if (status === "cancelled" || progress?.place !== undefined) {
    return "Stopped";
  }
  return progress?.omissions.length ? "Incomplete" : "Done";
}

interface TransferProgressProps {
  title: string;
  job: Job<Transfer>;
  /** Shown beside the closing button once the job has ended. */
  action?: ComponentChildren;
  onClose: () => void;
}

/** Closing it stops a running job first, so that the user sees how far it has come. */
export function TransferProgress({ title, job, action, onClose }: TransferProgressProps) {
  const { status, progress } = job;
  const isRunning = status === "running";
  const verdict = verdictOf(job);
  const end = isRunning ? job.cancel : onClose;
  return (
    <Dialog
      title={title}
      onClose={end}
      footer={
        <>
          {!isRunning && action}
          <Button onClick={end}>
            {isRunning ? "Stop" : verdict === "Done" ? "Done" : "Dismiss"}
          </Button>
        </>
      }
    >
      <Progress
        label={title}
        fraction={progress?.fraction ?? (isRunning ? undefined : 0)}
        tone={status === "failed" ? "bad" : verdict === "Incomplete" ? "warn" : "accent"}
      />
      <p role="status">
        <strong>{verdict}:</strong> {progress?.summary ?? "no records"}
        {!isRunning && progress?.place && `. The next is ${progress.place}.`}
      </p>
      <ErrorNotice error={job.error} />
      <LeftOut omissions={progress?.omissions} />
    </Dialog>
  );
}

interface WriteProgressProps {
  title: string;
  /** Each run goes on where the last has ended. */
  writer: { run: (signal: AbortSignal) => AsyncIterable<Transfer> };
  onClose: () => void;
}

/** For a transfer that writes. A stop waits for the request in flight, so that the count is true. */
export function WriteProgress({ title, writer, onClose }: WriteProgressProps) {
  const isStopping = useRef(false);
  const job = useJob(
    async function* (signal) {
      isStopping.current = false;
      for await (const progress of writer.run(signal)) {
        if (signal.aborted && progress.place !== undefined) {
          toast(`${title} has stopped before ${progress.place}: ${progress.summary}.`, "bad");
        }
        yield progress;
        // eslint-disable-next-line @typescript-eslint/no-unnecessary-condition -- Stop sets it
        if (isStopping.current) {
          return;
        }
      }
    },
    [title, writer],
  );
  const canGoOn = job.status === "failed" || job.progress?.place !== undefined;
  return (
    <TransferProgress
      title={title}
      job={{ ...job, cancel: () => (isStopping.current = true) }}
      action={
        canGoOn && (
          <Button kind="primary" onClick={job.restart}>
            Continue
          </Button>
        )
      }
      onClose={onClose}
    />
  );
}
