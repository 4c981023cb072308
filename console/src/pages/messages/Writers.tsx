// The connections that may have written a record.
import { api } from "../../api/client";
import { useSession } from "../../api/session";
import type { Page } from "../../api/types";
import { useLoad } from "../../lib/load";
import { ClientLink } from "../clients/ClientLink";
import { type Client, clientKey, NEEDS, softwareOf } from "../clients/types";
import type { Place } from "./Consumers";

const SHOWN_MAX = 10;

function summaryOf({ total, complete }: Page<Client>): string {
  if (complete === false) {
    return "a broker did not respond";
  }
  if (total === 0) {
    return "no open or recently closed connection";
  }
  return total === 1 ? "the only known connection that fits" : `${total} known connections fit`;
}

export function Writers({ topic, partition, offset }: Place) {
  const isAllowed = useSession().cluster_operations.includes("DESCRIBE");
  const { data, error } = useLoad(
    async (signal) => {
      const query = { topic, partition, offset, state: "all", limit: SHOWN_MAX };
      return isAllowed ? api.get<Page<Client>>("/clients", query, signal) : undefined;
    },
    [topic, partition, offset, isAllowed],
  );
  const waiting = isAllowed ? "searching…" : `needs ${NEEDS}`;
  return (
    <section class="record-part" aria-label="Written by">
      <header class="row">
        <h3>Written by</h3>
        <span class="muted">{error?.message ?? (data ? summaryOf(data) : waiting)}</span>
      </header>
      <ul class="record-consumers">
        {data?.items.map((client) => (
          <li key={clientKey(client)}>
            <ClientLink client={client} />
            <div class="muted">{[client.user, client.address, softwareOf(client)].join(", ")}</div>
          </li>
        ))}
      </ul>
    </section>
  );
}
