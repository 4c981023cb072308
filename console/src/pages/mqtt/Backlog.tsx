// The messages that wait for one client.
import { Name, Stat, Stats } from "../../components/Layout";
import { Notice } from "../../components/States";
import { formatNumber, formatRelative } from "../../lib/format";
import { path } from "../../lib/query";
import { DetailsButton } from "./DetailsButton";

interface Backlog {
  queued: number;
  in_flight: number;
  oldest_ms: number | null;
  complete: boolean;
  may_have_lost: boolean;
}

export function BacklogButton({ clientId }: { clientId: string }) {
  return (
    <DetailsButton<{ backlog: Backlog }>
      label="Backlog"
      title="Backlog"
      path={path`/mqtt/sessions/${clientId}`}
      needs="Describe on the cluster"
    >
      {({ backlog }) => (
        <>
          <Name text={clientId} />
          {backlog.may_have_lost && (
            <Notice tone="warn">Retention may have deleted messages of this client.</Notice>
          )}
          <Stats>
            <Stat
              label="Queued"
              value={formatNumber(backlog.queued)}
              hint={backlog.complete ? undefined : "or more"}
            />
            <Stat label="Unacknowledged" value={formatNumber(backlog.in_flight)} />
            <Stat label="Oldest queued" value={formatRelative(backlog.oldest_ms)} />
          </Stats>
          <p class="muted">Messages of QoS 1 and 2, without the queues of shared subscriptions.</p>
        </>
      )}
    </DetailsButton>
  );
}
