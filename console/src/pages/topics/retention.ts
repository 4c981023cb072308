// A topic's cleanup policy and retention in a few words.
import type { TopicSummary } from "../../api/types";
import { formatBytes, formatDuration } from "../../lib/format";

/** "7 d", "7 d or 1 GiB", "compact", "compact, 7 d" or "forever". */
export function retentionOf({ retention }: TopicSummary): string | undefined {
  if (retention === undefined) {
    return undefined;
  }
  const { cleanup_policy: policy, ms, bytes } = retention;
  const limits = [ms !== null && formatDuration(ms), bytes !== null && formatBytes(bytes)];
  const parts = [
    policy.includes("compact") && "compact",
    policy.includes("delete") && limits.filter(Boolean).join(" or "),
  ];
  return parts.filter(Boolean).join(", ") || "forever";
}
