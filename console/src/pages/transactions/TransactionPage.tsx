import { byTopic } from "../../api/partitions";
import { Card, Name, PageHeader, Stat, Stats } from "../../components/Layout";
import { TopicLink } from "../../components/links";
import { LongTable } from "../../components/Pager";
import { Empty, Loaded } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatDuration, formatRelative, formatTime } from "../../lib/format";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import { AbortButton, formatAge, StateBadge } from "./parts";
import { isOpen, type Transaction } from "./types";

const POLL_MS = 2000;

const COLUMNS: Column<[topic: string, partitions: number[]]>[] = [
  { title: "Topic", kind: "wide", cell: ([topic]) => <TopicLink name={topic} /> },
  {
    title: "Partitions",
    kind: "wide",
    cell: ([, indexes]) => (
      <Name text={`${indexes.length === 1 ? "Partition" : "Partitions"} ${indexes.join(", ")}`} />
    ),
  },
];

function Details({ transaction }: { transaction: Transaction }) {
  const startMs = isOpen(transaction) ? transaction.start_ms : null;
  return (
    <>
      <Stats>
        <Stat
          label="Open for"
          value={formatAge(transaction)}
          hint={startMs !== null && `Since ${formatTime(startMs)}`}
        />
        <Stat
          label="Timeout"
          value={formatDuration(transaction.timeout_ms)}
          hint={startMs !== null && `Times out ${formatRelative(startMs + transaction.timeout_ms)}`}
        />
        {transaction.address !== null && (
          <Stat
            label="Client"
            value={<Name text={transaction.client_id ?? "No client id"} />}
            hint={`${transaction.user ?? ""}, ${transaction.address}`}
          />
        )}
        <Stat label="Producer ID" value={transaction.producer_id} />
        <Stat label="Coordinator" value={`Broker ${transaction.coordinator}`} />
      </Stats>
      <Card title="Writes to">
        <LongTable
          label="Partitions"
          columns={COLUMNS}
          rows={byTopic(transaction.partitions)}
          rowKey={([topic]) => topic}
          empty={
            <Empty title="No partitions">Only an unfinished transaction has partitions.</Empty>
          }
        />
      </Card>
    </>
  );
}

export function TransactionPage({ id }: { id: string }) {
  const load = useApi<Transaction>(path`/transactions/${id}`, { pollMs: POLL_MS });
  const transaction = load.data;
  return (
    <>
      <PageHeader
        title={id}
        parent={{ label: "Transactions", href: href("/transactions") }}
        badges={transaction && <StateBadge state={transaction.state} />}
        actions={transaction && <AbortButton transaction={transaction} onDone={load.reload} />}
      />
      <Loaded load={load} what="this transaction" needs="Describe on the transactional ID" framed>
        {(loaded) => <Details transaction={loaded} />}
      </Loaded>
    </>
  );
}
