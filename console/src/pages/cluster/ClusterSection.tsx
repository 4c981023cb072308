// #/cluster/TAB, #/cluster/brokers/ID, #/cluster/rebalance and #/cluster/drain?brokers=ID,ID.
import "./cluster.css";

import type { Cluster } from "../../api/types";
import { Button } from "../../components/Button";
import { PageHeader, Tabs } from "../../components/Layout";
import { NotFound } from "../../components/NotFound";
import { Loaded } from "../../components/States";
import { useApi } from "../../lib/load";
import { href, navigate } from "../../lib/router";
import { ElectButton } from "./actions";
import { Balancing } from "./Balancing";
import { BrokerPage } from "./BrokerPage";
import { Brokers } from "./Brokers";
import { Changes } from "./Changes";
import { DefaultSettings } from "./DefaultSettings";
import { PlanPage } from "./PlanPage";
import { Reassignments, useRun } from "./Reassignments";

const POLL_MS = 3000;
const TAB_LABELS = {
  brokers: "Brokers",
  balancing: "Balancing",
  reassignments: "Reassignments",
  settings: "Default settings",
  changes: "Changes",
};

interface ViewProps {
  cluster: Cluster;
  onChange: () => void;
}

function ClusterTabs({ tab, cluster, onChange }: ViewProps & { tab: string }) {
  const run = useRun();
  const liveBroker = cluster.brokers.find(({ state }) => state === "up") ?? cluster.brokers[0];
  const tabs = Object.entries(TAB_LABELS).map(([id, label]) => ({
    id,
    label,
    href: href(`/cluster/${id}`),
    count: id === "reassignments" && run?.remaining !== 0 ? run?.remaining : undefined,
  }));
  return (
    <>
      <PageHeader
        title="Cluster"
        actions={
          <>
            <ElectButton onDone={onChange} />
            <Button icon="transactions" onClick={() => navigate(href("/cluster/rebalance"))}>
              Rebalance
            </Button>
          </>
        }
      />
      <Tabs label="Views" current={tab} tabs={tabs} />
      {tab === "brokers" && <Brokers cluster={cluster} onChange={onChange} />}
      {tab === "changes" && <Changes />}
      {tab === "balancing" && <Balancing />}
      {tab === "reassignments" && <Reassignments run={run} />}
      {tab === "settings" && liveBroker && <DefaultSettings brokerId={liveBroker.id} />}
    </>
  );
}

function View({ segments: [view = "brokers", id], ...props }: ViewProps & { segments: string[] }) {
  if (view === "drain" || view === "rebalance") {
    return <PlanPage key={view} isDrain={view === "drain"} cluster={props.cluster} />;
  }
  if (view === "brokers" && id !== undefined) {
    return <BrokerPage key={id} id={id} {...props} />;
  }
  return Object.hasOwn(TAB_LABELS, view) ? <ClusterTabs tab={view} {...props} /> : <NotFound />;
}

export function ClusterSection({ segments }: { segments: string[] }) {
  const load = useApi<Cluster>("/cluster", { pollMs: POLL_MS });
  return (
    <>
      {load.data === undefined && <PageHeader title="Cluster" />}
      <Loaded load={load} what="the cluster" framed>
        {(cluster) => <View segments={segments} cluster={cluster} onChange={load.reload} />}
      </Loaded>
    </>
  );
}
