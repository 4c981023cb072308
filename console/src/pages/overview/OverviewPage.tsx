import "./overview.css";
import { api } from "../../api/client";
import { useSession } from "../../api/session";
import type { Cluster, Quorum } from "../../api/types";
import { Card, PageHeader } from "../../components/Layout";
import { Loaded, Notice } from "../../components/States";
import { formatBytes, sumOf } from "../../lib/format";
import { useApi, useLoad } from "../../lib/load";
import { CopyNotices, DoctorSummary, useFindings } from "../doctor/DoctorPage";
import { type Finding, FindingList } from "../doctor/FindingList";
import { Health, problemsOf } from "./Health";
import { LaggingGroups } from "./LaggingGroups";
import { Brokers, MetadataQuorum } from "./Nodes";
import { useTraffic } from "./traffic";
import { TrafficCharts } from "./TrafficCharts";

const POLL_MS = 5000;
const SHOWN_FINDINGS = 5;

function useLiveFindings(mayCheck: boolean): { live: Finding[]; isPartial: boolean } {
  const { data, error } = useLoad(
    async (signal) =>
      mayCheck
        ? api.get<{ items: Finding[]; complete: boolean }>("/findings", {}, signal)
        : undefined,
    [mayCheck],
    { pollMs: POLL_MS },
  );
  return { live: data?.items ?? [], isPartial: error !== undefined || data?.complete === false };
}

export function OverviewPage() {
  const cluster = useApi<Cluster>("/cluster", { pollMs: POLL_MS });
  const quorum = useApi<Quorum>("/quorum", { pollMs: POLL_MS });
  const mayCheck = useSession().cluster_operations.includes("DESCRIBE");
  const isDegraded = cluster.data !== undefined && problemsOf(cluster.data).length > 0;
  const setup = useFindings(mayCheck, isDegraded).filter(({ subject }) => subject === null);
  const { live, isPartial } = useLiveFindings(mayCheck);
  // A degraded cluster has its own lines, and its live findings have the causes.
  const errors = isDegraded ? [] : setup.filter(({ severity }) => severity === "error");
  const urgent = [...errors, ...live];
  const others = setup.filter((finding) => !errors.includes(finding));
  const traffic = useTraffic();
  const counters = traffic.data?.at(-1)?.brokers ?? [];
  const originalBytes = sumOf(counters.map((broker) => broker.kafka_original_bytes)) ?? 0;
  return (
    <>
      <PageHeader
        title="Overview"
        badges={<DoctorSummary found={[...errors, ...live, ...others]} />}
        actions={
          cluster.data && (
            <span class="muted cluster-id">
              Cluster <code>{cluster.data.id}</code>
            </span>
          )
        }
      />
      <Loaded load={cluster} what="the cluster" framed>
        {(data) => (
          <Health cluster={data} findings={urgent} isStale={cluster.error !== undefined} />
        )}
      </Loaded>
      {isPartial && <Notice tone="warn">The findings of some brokers are unknown.</Notice>}
      {urgent.length > 0 && (
        <Card>
          <FindingList findings={urgent.slice(0, SHOWN_FINDINGS)} />
        </Card>
      )}
      <CopyNotices found={others} />
      {originalBytes > 0 && (
        <Notice>
          Kafka's original files hold {formatBytes(originalBytes)}, which retention cannot free.
          Once you no longer need the way back, run <code>ottla takeover --finish</code>.
        </Notice>
      )}
      {traffic.data?.at(-1)?.complete === false && (
        <Notice tone="warn">A broker did not respond, so its traffic is not counted.</Notice>
      )}
      <LaggingGroups />
      <Loaded load={traffic} what="the traffic" needs="Describe on the cluster" framed>
        {(samples) => <TrafficCharts samples={samples} />}
      </Loaded>
      {cluster.data && <Brokers brokers={cluster.data.brokers} counters={counters} />}
      <MetadataQuorum quorum={quorum} />
    </>
  );
}
