// The balancer's state and its plan in effect.
import { api } from "../../api/client";
import { ALTER_CLUSTER } from "../../api/permissions";
import { useSession } from "../../api/session";
import { Badge } from "../../components/Badge";
import { FormDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { Card, Stat, Stats } from "../../components/Layout";
import { TopicLink } from "../../components/links";
import { LongTable } from "../../components/Pager";
import { Empty, Loaded, Notice } from "../../components/States";
import { type Column, Table } from "../../components/Table";
import { formatBytes, formatNumber } from "../../lib/format";
import { useApi } from "../../lib/load";
import { type Balance, type BalanceBroker, type BalanceMove, without } from "./plan";
import { REPLICA_LEGEND, ReplicaList } from "./ReplicaList";

const POLL_MS = 2000;
const TONES = { up: "good", cordoned: "warn", draining: "warn", down: "bad", dead: "bad" } as const;

const capitalized = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);
const change = (now: string, after: string) => (now === after ? now : `${now} → ${after}`);

const BROKER_COLUMNS: Column<BalanceBroker>[] = [
  { title: "Broker", cell: ({ broker }) => `Broker ${broker}` },
  {
    title: "State",
    cell: ({ state }) => (
      <Badge tone={TONES[state]} dot>
        {capitalized(state)}
      </Badge>
    ),
  },
  { title: "Rack", cell: ({ rack }) => rack ?? "–" },
  {
    title: "Replicas",
    kind: "number",
    cell: (row) => change(formatNumber(row.replicas), formatNumber(row.planned_replicas)),
  },
  {
    title: "Data",
    kind: "number",
    cell: (row) => change(formatBytes(row.size_bytes), formatBytes(row.planned_size_bytes)),
  },
  { title: "Writes", kind: "number", cell: (row) => `${formatBytes(row.write_rate_bytes)}/s` },
  {
    title: "File system used",
    kind: "number",
    cell: ({ disk_percent }) => (disk_percent === null ? "–" : `${disk_percent} %`),
  },
];

const MOVE_COLUMNS: Column<BalanceMove>[] = [
  { title: "Topic", kind: "wide", cell: ({ topic }) => <TopicLink name={topic} /> },
  {
    title: "Partition",
    kind: "number",
    cell: ({ partitions: [first, ...rest] }) =>
      rest.length > 0 ? `${first ?? ""} and ${rest.length} more` : first,
  },
  {
    title: "Replicas",
    cell: ({ current, replicas }) => (
      <ReplicaList
        ids={[...replicas, ...without(current, replicas)]}
        adding={without(replicas, current)}
        removing={without(current, replicas)}
      />
    ),
  },
  { title: "Size", kind: "number", cell: ({ size_bytes }) => formatBytes(size_bytes) },
  { title: "Reason", cell: ({ reason }) => capitalized(reason ?? "–") },
  { title: "State", cell: ({ state }) => capitalized(state) },
];

const EFFECTS = {
  pause:
    "Running reassignments finish, and no others start. That also holds back drains, and the replacement of dead brokers.",
  resume: "The cluster starts the planned reassignments.",
  cancel:
    "Ends all drains, rebalances and replication factor changes. Running reassignments finish, and cordons stay. Self-balancing plans again, unless it is paused.",
};

function ActionButton({ action, onDone }: { action: keyof typeof EFFECTS; onDone: () => void }) {
  const label = action === "cancel" ? "Discard plan" : capitalized(action);
  const send = async () => {
    await api.post("/balance", { action });
    onDone();
  };
  return (
    <DialogButton
      needs={ALTER_CLUSTER}
      dialog={(onClose) => (
        <FormDialog
          title={`${capitalized(action)} balancing`}
          submitLabel={label}
          onSubmit={send}
          onClose={onClose}
        >
          <p>{EFFECTS[action]}</p>
        </FormDialog>
      )}
    >
      {label}
    </DialogButton>
  );
}

function BalanceView({ balance, onChange }: { balance: Balance; onChange: () => void }) {
  const mayAlter = useSession().cluster_operations.includes("ALTER");
  const { paused, moves, partitions_left } = balance;
  const isActive = partitions_left > 0 || balance.rebalancing;
  const shown = moves.reduce((sum, { partitions }) => sum + partitions.length, 0);
  return (
    <>
      {balance.warnings.map((text) => (
        <Notice key={text} tone="warn">
          {text}
        </Notice>
      ))}
      <Stats>
        <Stat
          label="State"
          value={paused ? "Paused" : isActive ? "Active" : "Idle"}
          tone={paused ? "warn" : undefined}
        />
        <Stat
          label="Self-balancing"
          value={balance.self_balancing ? "On" : "Off"}
          hint="ottla.balance.enable"
        />
        <Stat label="Partitions left" value={formatNumber(partitions_left)} />
        <Stat
          label="Data to copy"
          value={formatBytes(balance.to_copy_bytes)}
          hint={`Up to ${formatBytes(balance.max_rate_bytes)}/s for each broker`}
        />
      </Stats>
      <Card title="Brokers" description="An arrow points to the value after the plan.">
        <Table
          label="Load of the brokers"
          columns={BROKER_COLUMNS}
          rows={balance.brokers}
          rowKey={({ broker }) => broker}
        />
      </Card>
      <Card
        title="Plan"
        description={`${REPLICA_LEGEND}${shown < partitions_left ? ` These are the first ${formatNumber(shown)} partitions.` : ""}`}
        actions={
          mayAlter && (
            <>
              {isActive && <ActionButton action="cancel" onDone={onChange} />}
              <ActionButton action={paused ? "resume" : "pause"} onDone={onChange} />
            </>
          )
        }
      >
        {moves.length > 0 ? (
          <LongTable
            label="Moves"
            columns={MOVE_COLUMNS}
            rows={moves}
            rowKey={({ topic, partitions }) => `${topic}:${partitions.join()}`}
          />
        ) : (
          <Empty icon="check" title="No moves are planned" />
        )}
      </Card>
    </>
  );
}

export function Balancing() {
  const load = useApi<Balance>("/balance", { pollMs: POLL_MS });
  return (
    <Loaded load={load} what="the plan" needs="Describe on the cluster" framed>
      {(balance) => <BalanceView balance={balance} onChange={load.reload} />}
    </Loaded>
  );
}
