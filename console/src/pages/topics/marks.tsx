// The marks of a topic that is guarded or mirrored, and the actions that they forbid.
import type { TopicSummary } from "../../api/types";
import { Badge } from "../../components/Badge";

const MARKS = {
  protected: {
    label: "Protected",
    forbids: "DELETE",
    reason: "The topic has ottla.deletion.protection.enable=true.",
  },
  read_only: {
    label: "Read-only",
    forbids: "WRITE",
    reason: "The topic has ottla.read.only=true.",
  },
  waits_for_groups: {
    label: "Keeps unconsumed",
    forbids: "",
    reason: "Retention waits for the groups in ottla.retention.groups.",
  },
  mirrored: {
    label: "Mirrored",
    forbids: "WRITE",
    reason: "The topic is read-only until its mirror is promoted.",
  },
};

export function whyForbidden({ marks = [] }: TopicSummary, operation: string): string | undefined {
  return marks.map((mark) => MARKS[mark]).find(({ forbids }) => forbids === operation)?.reason;
}

export function TopicMarks({ topic: { internal, marks = [] } }: { topic: TopicSummary }) {
  return (
    <>
      {internal && <Badge>Internal</Badge>}
      {marks.map((mark) => (
        <Badge key={mark} tone="accent" title={MARKS[mark].reason}>
          {MARKS[mark].label}
        </Badge>
      ))}
    </>
  );
}
