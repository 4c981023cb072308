import type { TopicSummary } from "../../api/types";
import { Badge } from "../../components/Badge";
import { formatNumber } from "../../lib/format";

export function TopicHealth({ topic: { offline, under_replicated } }: { topic: TopicSummary }) {
  const [tone, text] =
    offline > 0
      ? (["bad", `${formatNumber(offline)} offline`] as const)
      : under_replicated > 0
        ? (["warn", `${formatNumber(under_replicated)} under-replicated`] as const)
        : (["good", "In sync"] as const);
  return (
    <Badge dot tone={tone}>
      {text}
    </Badge>
  );
}
