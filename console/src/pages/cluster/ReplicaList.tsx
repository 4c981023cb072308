import { Badge } from "../../components/Badge";

export const REPLICA_LEGEND = "Replicas are named by their broker: + is added, − is removed.";

interface ReplicaListProps {
  ids: number[];
  adding?: number[];
  removing?: number[];
}

/** Broker ids in the order of preference, with a sign on those that join or leave. */
export function ReplicaList({ ids, adding = [], removing = [] }: ReplicaListProps) {
  return (
    <span class="badges">
      {ids.map((id) =>
        adding.includes(id) ? (
          <Badge key={id} tone="good" title="Gets a replica">
            +{id}
          </Badge>
        ) : removing.includes(id) ? (
          <Badge key={id} tone="bad" title="Loses its replica">
            −{id}
          </Badge>
        ) : (
          <Badge key={id}>{id}</Badge>
        ),
      )}
    </span>
  );
}
