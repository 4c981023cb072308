import type { Cluster } from "../../api/types";
import { Card, PageHeader, Stat, Stats } from "../../components/Layout";
import { Settings } from "../../components/Settings";
import { Empty } from "../../components/States";
import { formatBytes, formatNumber } from "../../lib/format";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import { BrokerActions } from "./actions";
import { BrokerBadges } from "./Brokers";

interface BrokerPageProps {
  id: string;
  cluster: Cluster;
  onChange: () => void;
}

export function BrokerPage({ id, cluster, onChange }: BrokerPageProps) {
  const broker = cluster.brokers.find((one) => String(one.id) === id);
  const heading = { title: `Broker ${id}`, parent: { label: "Cluster", href: href("/cluster") } };
  if (broker === undefined) {
    return (
      <>
        <PageHeader {...heading} />
        <Card>
          <Empty icon="search" title="No such broker">
            No broker with this ID is registered in the cluster.
          </Empty>
        </Card>
      </>
    );
  }
  return (
    <>
      <PageHeader
        {...heading}
        badges={<BrokerBadges broker={broker} />}
        description={`${broker.host}:${broker.port}${broker.rack ? ` in rack ${broker.rack}` : ""}`}
        actions={<BrokerActions broker={broker} onChange={onChange} />}
      />
      <Stats>
        <Stat label="Replicas" value={formatNumber(broker.replicas)} />
        <Stat label="Leaders" value={formatNumber(broker.leaders)} />
        <Stat label="Log size" value={formatBytes(broker.size_bytes)} />
        <Stat label="Free disk" value={formatBytes(broker.free_bytes)} />
      </Stats>
      {/* A cordon is a setting, so the key loads the settings again when it changes. */}
      <Settings
        key={String(broker.cordoned)}
        path={path`/brokers/${id}/configs`}
        ownSource="DYNAMIC_BROKER_CONFIG"
        needs="DescribeConfigs on the cluster"
      />
    </>
  );
}
