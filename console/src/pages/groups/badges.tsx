import { Badge, type Tone } from "../../components/Badge";
import { formatWords } from "../../lib/format";
import type { GroupType } from "./types";

const TYPE_HINTS: Record<GroupType, string> = {
  classic: "The members compute the assignment.",
  consumer: "The coordinator computes the assignment (KIP-848).",
  share: "The members share partitions as a queue (KIP-932).",
  streams: "A Kafka Streams application (KIP-1071).",
};

export function TypeBadge({ type }: { type: GroupType }) {
  return <Badge title={TYPE_HINTS[type]}>{formatWords(type)}</Badge>;
}

// In every other state the group is rebalancing or not ready.
const STATE_TONES: Record<string, Tone> = { Stable: "good", Empty: "neutral", Dead: "neutral" };

export function StateBadge({ state }: { state: string }) {
  return (
    <Badge dot tone={STATE_TONES[state] ?? "warn"}>
      {formatWords(state)}
    </Badge>
  );
}
