// #/mirrors and #/mirrors/NAME.
import { ALTER_CLUSTER } from "../../api/permissions";
import { Badge } from "../../components/Badge";
import { DialogButton } from "../../components/DialogButton";
import { Name, PageHeader } from "../../components/Layout";
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatNumber } from "../../lib/format";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import { CreateMirrorDialog } from "./dialogs";
import { MirrorPage } from "./MirrorPage";
import { StateBadge, stateOf } from "./StateBadge";
import type { MirrorSummary } from "./types";

const POLL_MS = 3000;

const COLUMNS: Column<MirrorSummary>[] = [
  {
    title: "Name",
    kind: "wide",
    cell: ({ name }) => <Name text={name} href={href(path`/mirrors/${name}`)} />,
  },
  { title: "Source", kind: "wide", cell: ({ source }) => <Name text={source} /> },
  { title: "State", cell: (row) => <StateBadge state={stateOf(row, row.problem_count)} /> },
  { title: "Topics", kind: "number", cell: ({ topic_count }) => formatNumber(topic_count) },
  { title: "Lag", kind: "number", cell: ({ lag }) => formatNumber(lag) },
  {
    title: "Problems",
    kind: "number",
    cell: ({ problem_count }) =>
      problem_count > 0 ? <Badge tone="bad">{problem_count}</Badge> : 0,
  },
];

function MirrorList() {
  const list = usePagedList<MirrorSummary>("/mirrors", { pollMs: POLL_MS });
  return (
    <>
      <PageHeader
        title="Mirrors"
        description="A mirror copies topics and group offsets from another cluster, at the same offsets."
        actions={
          <DialogButton
            needs={ALTER_CLUSTER}
            kind="primary"
            icon="plus"
            dialog={(onClose) => <CreateMirrorDialog onClose={onClose} />}
          >
            Create mirror
          </DialogButton>
        }
      />
      <PagedList
        list={list}
        noun="mirror"
        needs="Describe on the cluster"
        columns={COLUMNS}
        rowKey={({ name }) => name}
        empty={
          <Empty icon="copy" title="No mirrors">
            Create one to move in from Kafka, or to keep a standby for disaster recovery.
          </Empty>
        }
      />
    </>
  );
}

export function MirrorsSection({ segments: [name] }: { segments: string[] }) {
  return name === undefined ? <MirrorList /> : <MirrorPage key={name} name={name} />;
}
