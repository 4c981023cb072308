// The running reassignments, whoever started them.
import { partitionKey, type TopicPartition } from "../../api/partitions";
import { useSession } from "../../api/session";
import { TopicLink } from "../../components/links";
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { useLoad } from "../../lib/load";
import { loadRun, type Run } from "./plan";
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

/** Undefined while it is unknown. */
export function useRun(): Run | undefined {
  const mayList = useSession().cluster_operations.includes("DESCRIBE");
  return useLoad(async (signal) => (mayList ? loadRun(signal) : undefined), [mayList], {
    pollMs: POLL_MS,
  }).data;
}

export function Reassignments({ run }: { run: Run | undefined }) {
  const list = usePagedList<Reassignment>("/reassignments", { pollMs: POLL_MS });
  return (
    <>
      {run && <RunProgress run={run} onCancel={list.reload} />}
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
