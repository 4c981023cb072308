// The running reassignments, whoever started them.
import { api } from "../../api/client";
import { partitionKey, type TopicPartition } from "../../api/partitions";
import { useSession } from "../../api/session";
import type { Page } from "../../api/types";
import { TopicLink } from "../../components/links";
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { useLoad } from "../../lib/load";
import { leftOfRun } from "./plan";
import { REPLICA_LEGEND, ReplicaList } from "./ReplicaList";
import { RunProgress } from "./RunProgress";

const POLL_MS = 1500;

interface Reassignment extends TopicPartition {
  replicas: number[];
  adding: number[];
  removing: number[];
}

const COLUMNS: Column<Reassignment>[] = [
  { title: "Topic", kind: "wide", cell: ({ topic }) => <TopicLink name={topic} /> },
  { title: "Partition", kind: "number", cell: ({ partition }) => partition },
  {
    title: "Replicas",
    kind: "wide",
    cell: ({ replicas, adding, removing }) => (
      <ReplicaList ids={replicas} adding={adding} removing={removing} />
    ),
  },
];

/** The number of partitions that are being reassigned; undefined while it is unknown. */
export function useReassignmentCount(): number | undefined {
  const mayList = useSession().cluster_operations.includes("DESCRIBE");
  const count = async (signal: AbortSignal) =>
    Math.max(
      await leftOfRun(signal),
      (await api.get<Page<Reassignment>>("/reassignments", { limit: 1 }, signal)).total,
    );
  return useLoad(async (signal) => (mayList ? count(signal) : undefined), [mayList], {
    pollMs: POLL_MS,
  }).data;
}

interface ReassignmentsProps {
  clusterId: string;
  remaining: number | undefined;
}

export function Reassignments({ clusterId, remaining }: ReassignmentsProps) {
  const list = usePagedList<Reassignment>("/reassignments", { pollMs: POLL_MS });
  return (
    <>
      {remaining !== undefined && (
        <RunProgress clusterId={clusterId} remaining={remaining} onCancel={list.reload} />
      )}
      <PagedList
        list={list}
        noun="partition"
        needs="Describe on the cluster"
        columns={COLUMNS}
        rowKey={partitionKey}
        toolbar={<span class="field-hint push">{REPLICA_LEGEND}</span>}
        empty={
          <Empty icon="cluster" title="No reassignment is running">
            Drain a broker before you remove it, and rebalance after you add one.
          </Empty>
        }
      />
    </>
  );
}
