// The progress of the running reassignments, and the result of the run that the URL names.
import { useEffect, useRef } from "preact/hooks";
import { api } from "../../api/client";
import { ALTER_CLUSTER } from "../../api/permissions";
import { Button } from "../../components/Button";
import { ConfirmDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { Card } from "../../components/Layout";
import { Progress } from "../../components/Progress";
import { Notice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { formatCount } from "../../lib/format";
import { href, setQuery, useRoute } from "../../lib/router";
import { type Balance, nameBrokers, type Run } from "./plan";

const REBALANCE = "rebalance";

export function PausedNotice() {
  return (
    <Notice tone="warn" action={<a href={href("/cluster/balancing")}>Show balancing</a>}>
      Balancing is paused, so a drain or a rebalance waits until it is resumed.
    </Notice>
  );
}

/** `named` is REBALANCE, or the drained brokers. */
function Result({ balance, named }: { balance: Balance; named: string }) {
  const dismiss = (
    <Button kind="ghost" small icon="close" label="Dismiss" onClick={() => setQuery({ run: "" })} />
  );
  if (named === REBALANCE) {
    return balance.rebalance_cancelled ? (
      <Notice tone="warn" action={dismiss}>
        The rebalance was cancelled before its end.
      </Notice>
    ) : (
      <Notice tone="good" action={dismiss}>
        The rebalance has finished. Elect the preferred leaders to even out leadership now.
      </Notice>
    );
  }
  const drained = named.split(",").map(Number);
  const left = balance.brokers
    .filter(({ broker }) => drained.includes(broker))
    .reduce((sum, { replicas }) => sum + replicas, 0);
  return left > 0 ? (
    <Notice tone="warn" action={dismiss}>
      There {left === 1 ? "is" : "are"} still {formatCount(left, "replica")} on{" "}
      {nameBrokers(drained)}. <a href={href("/cluster/drain", { brokers: named })}>Plan the rest</a>
    </Notice>
  ) : (
    <Notice tone="good" action={dismiss}>
      The drain has finished: no replicas are left on {nameBrokers(drained)}.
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

export function RunProgress({ run, onCancel }: { run: Run; onCancel: () => void }) {
  const { balance, draining, remaining } = run;
  const { run: named = "" } = useRoute().query;
  const running = draining.join() || (balance.rebalancing ? REBALANCE : "");
  useEffect(() => {
    if (running !== "") {
      setQuery({ run: running }, { replace: true });
    }
  }, [running]);
  // The bar counts from the most partitions that this page has seen.
  const peak = useRef(0);
  peak.current = remaining === 0 ? 0 : Math.max(peak.current, remaining);
  const paused = balance.paused && running !== "" && <PausedNotice />;
  if (remaining === 0) {
    return (
      <>
        {paused}
        {named !== "" && <Result balance={balance} named={named} />}
      </>
    );
  }
  const title =
    draining.length > 0
      ? `Draining ${nameBrokers(draining)}`
      : balance.rebalancing
        ? "Rebalancing"
        : "Reassigning partitions";
  return (
    <>
      {paused}
      <Card
        title={title}
        description={`${formatCount(remaining, "partition")} left.`}
        actions={
          <>
            {running !== "" && <a href={href("/cluster/balancing")}>Show plan</a>}
            <CancelButton onDone={onCancel} />
          </>
        }
        padded
      >
        <Progress
          label="Reassigned partitions"
          fraction={1 - remaining / peak.current || undefined}
        />
      </Card>
    </>
  );
}
