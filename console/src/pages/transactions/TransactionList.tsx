import { Segmented } from "../../components/Fields";
import { Name, PageHeader } from "../../components/Layout";
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatDuration } from "../../lib/format";
import { path } from "../../lib/query";
import { href, setQuery, useRoute } from "../../lib/router";
import { AbortButton, formatAge, StateBadge } from "./parts";
import { isOpen, type Transaction } from "./types";

const POLL_MS = 3000;
const SCOPES = [
  { value: "", label: "Open" },
  { value: "all", label: "All" },
];

export function TransactionList() {
  const scope = useRoute().query.show === "all" ? "all" : "";
  const list = usePagedList<Transaction>("/transactions", {
    query: { open: scope !== "all", details: true },
    pollMs: POLL_MS,
  });
  const columns: Column<Transaction>[] = [
    {
      title: "Transactional ID",
      kind: "wide",
      cell: ({ id }) => <Name text={id} href={href(path`/transactions/${id}`)} />,
    },
    { title: "State", cell: ({ state }) => <StateBadge state={state} /> },
    { title: "Open for", kind: "number", cell: formatAge },
    { title: "Timeout", kind: "number", cell: ({ timeout_ms }) => formatDuration(timeout_ms) },
    { title: "Producer ID", kind: "number", cell: ({ producer_id }) => producer_id },
    { title: "Coordinator", kind: "number", cell: ({ coordinator }) => coordinator },
    {
      title: "Actions",
      kind: "actions",
      cell: (row) => isOpen(row) && <AbortButton small transaction={row} onDone={list.reload} />,
    },
  ];
  return (
    <>
      <PageHeader
        title="Transactions"
        description="An open transaction holds back the read_committed consumers of its partitions."
      />
      <PagedList
        list={list}
        noun="transaction"
        columns={columns}
        rowKey={({ id }) => id}
        toolbar={
          <Segmented
            label="Show"
            options={SCOPES}
            value={scope}
            onChange={(show) => setQuery({ show, after: "" })}
          />
        }
        empty={
          <Empty
            icon="transactions"
            title={scope === "all" ? "No transactions" : "No open transactions"}
          >
            Producers with a <code>transactional.id</code> appear here. With ACLs, you see the IDs
            that you may describe.
          </Empty>
        }
      />
    </>
  );
}
