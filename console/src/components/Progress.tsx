import { classes } from "../lib/format";
import type { Tone } from "./Badge";

interface ProgressProps {
  label: string;
  /** From 0 to 1; undefined while it is unknown. */
  fraction: number | undefined;
  tone?: Tone;
}

export function Progress({ label, fraction, tone = "accent" }: ProgressProps) {
  const percent =
    fraction === undefined ? undefined : Math.round(100 * Math.min(Math.max(fraction, 0), 1));
  return (
    <div
      class={classes("progress", tone, percent === undefined && "unknown")}
      role="progressbar"
      aria-label={label}
      aria-valuenow={percent}
    >
      <div style={{ width: `${percent ?? 30}%` }} />
    </div>
  );
}
