// The recent changes of the cluster, with the user, client and address of each.
import { Badge } from "../../components/Badge";
import { Name } from "../../components/Layout";
import { RecentList } from "../../components/RecentList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatRelative, formatTime } from "../../lib/format";
import { Lines } from "../clients/columns";
import { describeRequest } from "./requestText";

const ACTS: Record<string, string | undefined> = {
  OffsetCommit: "Offset reset",
  SeekGroup: "Offset reset",
  SkipShareRecord: "Record skip",
  ReplayShareRecords: "Queue replay",
  InitProducerId: "Transaction abort",
  FindCoordinator: "Automatic topic creation",
  Metadata: "Automatic topic creation",
};

interface Change {
  time_ms: number;
  user: string;
  address: string;
  client_id?: string;
  api: string;
  result: string;
  request: object;
}

const COLUMNS: Column<Change>[] = [
  {
    title: "Time",
    cell: ({ time_ms }) => <Lines detail={formatRelative(time_ms)}>{formatTime(time_ms)}</Lines>,
  },
  {
    title: "By",
    cell: ({ user, client_id, address }) => (
      <Lines detail={`${client_id ?? "No client id"}, ${address}`}>
        <Name text={user} />
      </Lines>
    ),
  },
  {
    title: "Change",
    kind: "wide",
    cell: ({ api, result, request }) => (
      <div class="change">
        {ACTS[api] ?? api} {result !== "NONE" && <Badge tone="warn">{result}</Badge>}
        <span class="muted">
          <Name text={describeRequest(api, request)} />
        </span>
      </div>
    ),
  },
];

export function Changes() {
  return (
    <RecentList
      path="/changes"
      plural="changes"
      description="The newest 100 that match."
      needs="Alter on the cluster"
      columns={COLUMNS}
      stacked
      empty={<Empty title="No such changes" />}
    />
  );
}
