import { Badge, type Tone } from "../../components/Badge";

const STATES: Record<string, [label: string, Tone]> = {
  running: ["Running", "good"],
  paused: ["Paused", "warn"],
  draining: ["Draining", "accent"],
  promoting: ["Promoting", "accent"],
  deleting: ["Deleting", "warn"],
  promoted: ["Promoted", "neutral"],
  stalled: ["Stalled", "bad"],
  stopped: ["Stopped", "bad"],
};

/** The state of a mirror, or of one of its topics. */
export function StateBadge({ state }: { state: string }) {
  const [label, tone] = STATES[state] ?? [state, "neutral"];
  return (
    <Badge dot tone={tone}>
      {label}
    </Badge>
  );
}

/** A mirror that cannot tell its lag, and has a problem, copies nothing. */
export function stateOf(
  { state, lag }: { state: string; lag: number | null },
  problems: number,
): string {
  return state === "running" && lag === null && problems > 0 ? "stalled" : state;
}
