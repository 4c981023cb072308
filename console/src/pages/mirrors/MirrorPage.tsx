import { api, toError } from "../../api/client";
import { ALTER_CLUSTER } from "../../api/permissions";
import { Button } from "../../components/Button";
import { DialogButton } from "../../components/DialogButton";
import { Card, Facts, PageHeader, Stat, Stats } from "../../components/Layout";
import { TopicLink } from "../../components/links";
import { LongTable } from "../../components/Pager";
import { Empty, Loaded, Notice } from "../../components/States";
import type { Column } from "../../components/Table";
import { toast } from "../../components/Toasts";
import { formatBytes, formatNumber } from "../../lib/format";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import { DeleteDialog, PatternDialog, PromoteDialog } from "./dialogs";
import { Findings } from "./Findings";
import { StateBadge, stateOf } from "./StateBadge";
import type { Mirror, MirrorTopic } from "./types";

const POLL_MS = 1000;

const COLUMNS: Column<MirrorTopic>[] = [
  { title: "Topic", kind: "wide", cell: ({ topic }) => <TopicLink name={topic} /> },
  { title: "State", cell: ({ state }) => <StateBadge state={state} /> },
  { title: "Partitions", kind: "number", cell: ({ partitions }) => formatNumber(partitions) },
  { title: "Lag", kind: "number", cell: ({ lag }) => formatNumber(lag) },
];

function Actions({ mirror, onDone }: { mirror: Mirror; onDone: () => void }) {
  const { name, state, topics } = mirror;
  const isActive = ["running", "paused", "draining"].includes(state);
  const send = (action: string) => () =>
    void api
      .post(path`/mirrors/${name}/${action}`)
      .then(onDone, (error: unknown) => toast(toError(error).message, "bad"));
  return (
    <>
      {state === "running" && (
        <Button writes needs={ALTER_CLUSTER} icon="pause" onClick={send("pause")}>
          Pause
        </Button>
      )}
      {isActive && (state !== "running" || topics.some((topic) => topic.state === "stopped")) && (
        <Button writes needs={ALTER_CLUSTER} icon="play" onClick={send("resume")}>
          {state === "draining" ? "Cancel promotion" : "Resume"}
        </Button>
      )}
      {isActive && (
        <DialogButton
          needs={ALTER_CLUSTER}
          icon="edit"
          dialog={(onClose) => (
            <PatternDialog name={name} current={mirror.pattern} onClose={onClose} />
          )}
        >
          Edit pattern
        </DialogButton>
      )}
      {isActive && (
        <DialogButton
          needs={ALTER_CLUSTER}
          kind="primary"
          dialog={(onClose) => <PromoteDialog name={name} onClose={onClose} />}
        >
          Promote
        </DialogButton>
      )}
      <DialogButton
        needs={ALTER_CLUSTER}
        icon="trash"
        dialog={(onClose) => <DeleteDialog name={name} isActive={isActive} onClose={onClose} />}
      >
        Delete
      </DialogButton>
    </>
  );
}

function Details({ mirror }: { mirror: Mirror }) {
  const throttle = mirror.throttle_bytes;
  if (mirror.state === "promoted") {
    return (
      <Notice tone={mirror.losses ? "neutral" : "good"}>
        The topics from {mirror.source} are writable. You can delete this mirror
        {mirror.losses && ", and with it the list of what was left behind"}.
      </Notice>
    );
  }
  return (
    <>
      {mirror.problems.map(({ topic, problem }, index) => (
        <Notice key={index} tone="warn">
          {topic !== null && <strong>{topic}: </strong>}
          {problem}
        </Notice>
      ))}
      <Stats>
        <Stat label="Lag" value={formatNumber(mirror.lag)} hint="Offsets not copied yet" />
        <Stat label="Topics" value={formatNumber(mirror.topics.length)} hint="Read-only here" />
        <Stat
          label="Throttle"
          value={throttle === null ? "None" : `${formatBytes(throttle)}/s`}
          hint="For each broker"
        />
      </Stats>
      <Card title="Source" padded>
        <Facts
          items={[
            ["Bootstrap servers", mirror.source],
            ["Cluster id", mirror.source_id ?? "Unknown"],
            ["Topic pattern", mirror.pattern],
            ["ACLs", mirror.acls ? "Copied" : "Not copied"],
          ]}
        />
      </Card>
      <Card title="Mirrored topics">
        <LongTable
          label="Mirrored topics"
          columns={COLUMNS}
          rows={mirror.topics.map((topic) => ({
            ...topic,
            state: stateOf(topic, mirror.problems.length),
          }))}
          rowKey={({ topic }) => topic}
          empty={<Empty title="No topics yet">Matching topics appear after the next sync.</Empty>}
        />
      </Card>
    </>
  );
}

export function MirrorPage({ name }: { name: string }) {
  const load = useApi<Mirror>(path`/mirrors/${name}`, { pollMs: POLL_MS });
  const mirror = load.data;
  return (
    <>
      <PageHeader
        title={name}
        parent={{ label: "Mirrors", href: href("/mirrors") }}
        badges={mirror && <StateBadge state={stateOf(mirror, mirror.problems.length)} />}
        actions={mirror && <Actions mirror={mirror} onDone={load.reload} />}
      />
      {mirror && <Findings mirror={mirror} />}
      <Loaded load={load} what="this mirror" needs="Describe on the cluster" framed>
        {(loaded) => <Details mirror={loaded} />}
      </Loaded>
    </>
  );
}
