// The connections that write a topic, also recently closed ones.
import { PagedList, usePagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import { formatNumber, formatRelative } from "../../lib/format";
import { CONDITION, IDENTITY } from "../clients/columns";
import { type Client, clientKey, NEEDS, PARTIAL } from "../clients/types";

const POLL_MS = 5000;

export function Producers({ topic }: { topic: string }) {
  const list = usePagedList<Client>("/clients", {
    query: { topic, producers: true, state: "all" },
    pollMs: POLL_MS,
  });
  const own = ({ topics }: Client) => topics.find(({ name }) => name === topic);
  return (
    <PagedList
      list={list}
      noun="producer"
      needs={NEEDS}
      partial={PARTIAL}
      columns={[
        ...IDENTITY,
        {
          title: "Records",
          kind: "number",
          cell: (client) => formatNumber(own(client)?.records_written),
        },
        {
          title: "Last written",
          kind: "number",
          cell: (client) => formatRelative(own(client)?.last_written_ms),
        },
        ...CONDITION,
      ]}
      rowKey={clientKey}
      empty={
        <Empty icon="send" title="No producers">
          No open or recently closed connection has written to this topic.
        </Empty>
      }
    />
  );
}
