// The preview of a drain or a rebalance. Nothing changes until the user starts it.
import { api } from "../../api/client";
import { ALTER_CLUSTER } from "../../api/permissions";
import type { Broker, Cluster } from "../../api/types";
import { FormDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { Checkbox } from "../../components/Fields";
import { Card, PageHeader } from "../../components/Layout";
import { Empty, Loaded, Notice } from "../../components/States";
import { formatBytes, formatCount } from "../../lib/format";
import { useLoad } from "../../lib/load";
import { href, navigate, useQueryState } from "../../lib/router";
import { effectOf, nameBrokers, type Plan, without } from "./plan";
import { PlanPreview } from "./PlanPreview";
import { useRun } from "./Reassignments";
import { PausedNotice } from "./RunProgress";

interface BrokerChoiceProps {
  brokers: Broker[];
  chosen: number[];
  onChange: (chosen: number[]) => void;
}

function BrokerChoice({ brokers, chosen, onChange }: BrokerChoiceProps) {
  return (
    <Card title="Brokers to drain" padded>
      <div class="broker-choice">
        {brokers.map(({ id }) => (
          <Checkbox
            key={id}
            label={`Broker ${id}`}
            value={chosen.includes(id)}
            onChange={(isOn) => onChange(isOn ? [...chosen, id] : without(chosen, [id]))}
          />
        ))}
      </div>
    </Card>
  );
}

interface StartDialogProps {
  drained: number[];
  plan: Plan;
  onClose: () => void;
}

function StartDialog({ drained, plan: { items, total, warnings }, onClose }: StartDialogProps) {
  const start = async () => {
    await api.post(
      "/balance",
      drained.length > 0 ? { action: "drain", brokers: drained } : { action: "rebalance" },
    );
    navigate(href("/cluster/reassignments", { run: drained.join() || "rebalance" }));
  };
  return (
    <FormDialog
      title={drained.length > 0 ? `Drain ${nameBrokers(drained)}` : "Rebalance the cluster"}
      submitLabel="Start"
      onSubmit={start}
      onClose={onClose}
    >
      <p>
        This {drained.length > 0 && `cordons ${nameBrokers(drained)}, `}
        reassigns {formatCount(total, "partition")} and copies{" "}
        {total > items.length ? "more than" : "about"} {formatBytes(effectOf(items).copiedBytes)}.
      </p>
      <p>
        Clients keep working: a partition keeps its old replicas until the new ones have caught up.
        You can close this page meanwhile.
      </p>
      {warnings?.map((text) => (
        <Notice key={text} tone="warn">
          {text}
        </Notice>
      ))}
    </FormDialog>
  );
}

function NothingToMove({ isDrain, drained }: { isDrain: boolean; drained: number[] }) {
  if (!isDrain) {
    return (
      <Empty icon="check" title="The cluster is balanced">
        No move would spread data, replicas and preferred leaders more evenly.
      </Empty>
    );
  }
  return drained.length === 0 ? (
    <Empty icon="cluster" title="Choose the brokers to drain" />
  ) : (
    <Empty icon="check" title="Nothing to move">
      There are no replicas on {nameBrokers(drained)}.
    </Empty>
  );
}

export function PlanPage({ isDrain, cluster }: { isDrain: boolean; cluster: Cluster }) {
  const [listed, setListed] = useQueryState("brokers");
  const drained = cluster.brokers
    .map(({ id }) => id)
    .filter((id) => isDrain && listed.split(",").includes(String(id)));
  const drain = drained.join();
  const run = useRun();
  const running = run?.remaining ?? 0;
  const isBusy = running > 0;
  const load = useLoad(
    (signal) =>
      isBusy || (isDrain && drain === "")
        ? Promise.resolve<Plan>({ items: [], total: 0 })
        : api.get<Plan>("/reassignments/plan", { drain }, signal),
    [isBusy, isDrain, drain],
  );
  const plan = load.data?.items.length ? load.data : undefined;
  return (
    <>
      <PageHeader
        title={isDrain ? "Drain brokers" : "Rebalance"}
        parent={{ label: "Cluster", href: href("/cluster") }}
        description={`${isDrain ? "Moves all replicas to the other brokers" : "Spreads data, replicas and preferred leaders evenly over the brokers"}. Nothing changes until you start.`}
        actions={
          <DialogButton
            needs={ALTER_CLUSTER}
            // The dialog closes with its plan, so that it does not come back with another.
            key={plan}
            kind="primary"
            icon="play"
            disabled={!plan}
            dialog={(onClose) =>
              plan && <StartDialog drained={drained} plan={plan} onClose={onClose} />
            }
          >
            {isDrain ? "Start drain" : "Start rebalance"}
          </DialogButton>
        }
      />
      {run?.balance.paused && <PausedNotice />}
      {isDrain && (
        <BrokerChoice
          brokers={cluster.brokers}
          chosen={drained}
          onChange={(ids) => setListed(ids.join())}
        />
      )}
      {load.data?.warnings?.map((text) => (
        <Notice key={text} tone="warn">
          {text}
        </Notice>
      ))}
      {isBusy ? (
        <Notice tone="warn" action={<a href={href("/cluster/reassignments")}>Show progress</a>}>
          A reassignment of {formatCount(running, "partition")} is running. The plan appears when it
          has ended.
        </Notice>
      ) : plan ? (
        <PlanPreview plan={plan} brokers={cluster.brokers} />
      ) : (
        <Card>
          <Loaded load={load} what="the plan" needs="Describe on the cluster">
            {() => <NothingToMove isDrain={isDrain} drained={drained} />}
          </Loaded>
        </Card>
      )}
    </>
  );
}
