// The progress of the running reassignments, and the result of a plan that this browser started.
import { useEffect, useRef, useState } from "preact/hooks";
import { api } from "../../api/client";
import { ALTER_CLUSTER } from "../../api/permissions";
import type { Cluster } from "../../api/types";
import { Button } from "../../components/Button";
import { ConfirmDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { Card } from "../../components/Layout";
import { Progress } from "../../components/Progress";
import { Notice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { formatCount, formatNumber, formatRelative } from "../../lib/format";
import { useApi } from "../../lib/load";
import { href } from "../../lib/router";
import { forgetRun, nameBrokers, type Run, storedRun } from "./plan";

const POLL_MS = 3000;

function titleOf(run: Run | undefined): string {
  if (run === undefined) {
    return "Reassigning partitions";
  }
  return run.drained.length > 0 ? `Draining ${nameBrokers(run.drained)}` : "Rebalancing";
}

function Result({ run: { drained }, onDismiss }: { run: Run; onDismiss: () => void }) {
  // The section's copy of the cluster may be older than the end of the run.
  const { data: cluster } = useApi<Cluster>("/cluster", { pollMs: POLL_MS });
  // Once its result is shown, the run must not lend its title to later reassignments.
  useEffect(forgetRun, []);
  if (cluster === undefined) {
    return null;
  }
  const left = cluster.brokers
    .filter(({ id }) => drained.includes(id))
    .reduce((sum, { replicas }) => sum + replicas, 0);
  const dismiss = <Button kind="ghost" small icon="close" label="Dismiss" onClick={onDismiss} />;
  if (left > 0) {
    return (
      <Notice tone="warn" action={dismiss}>
        There {left === 1 ? "is" : "are"} still {formatCount(left, "replica")} on{" "}
        {nameBrokers(drained)}.{" "}
        <a href={href("/cluster/drain", { brokers: drained.join() })}>Plan the rest</a>
      </Notice>
    );
  }
  return (
    <Notice tone="good" action={dismiss}>
      {drained.length > 0
        ? `The drain has finished: no replicas are left on ${nameBrokers(drained)}.`
        : "The rebalance has finished. Elect the preferred leaders to even out leadership now."}
    </Notice>
  );
}

function CancelButton({ onDone }: { onDone: () => void }) {
  const cancel = async () => {
    await api.delete("/reassignments");
    toast("Cancelled the reassignments.");
    onDone();
  };
  return (
    <DialogButton
      needs={ALTER_CLUSTER}
      dialog={(onClose) => (
        <ConfirmDialog
          title="Cancel all reassignments"
          submitLabel="Roll back"
          onSubmit={cancel}
          onClose={onClose}
        >
          <p>
            Unfinished partitions return to their old replicas, whoever started their move. Finished
            ones stay where they are, and cordons stay too.
          </p>
        </ConfirmDialog>
      )}
    >
      Cancel all
    </DialogButton>
  );
}

interface RunProgressProps {
  clusterId: string;
  remaining: number;
  onCancel: () => void;
}

export function RunProgress({ clusterId, remaining, onCancel }: RunProgressProps) {
  const [run, setRun] = useState(() => storedRun(clusterId));
  // Without a stored run, progress counts from the most partitions that this page has seen.
  const peak = useRef(0);
  peak.current = remaining === 0 ? 0 : Math.max(peak.current, remaining);
  const cancelled = () => {
    forgetRun();
    setRun(undefined);
    onCancel();
  };
  if (remaining === 0) {
    return run ? <Result run={run} onDismiss={() => setRun(undefined)} /> : null;
  }
  const total = Math.max(run?.total ?? 0, peak.current);
  const done = total - remaining;
  return (
    <Card
      title={titleOf(run)}
      description={`${formatNumber(done)} of ${formatCount(total, "partition")} done${run ? `, started ${formatRelative(run.startMs)}` : " since this page was opened"}.`}
      actions={
        <>
          {run && <a href={href("/cluster/balancing")}>Show plan</a>}
          <CancelButton onDone={cancelled} />
        </>
      }
      padded
    >
      <Progress label="Reassigned partitions" fraction={done > 0 ? done / total : undefined} />
    </Card>
  );
}
