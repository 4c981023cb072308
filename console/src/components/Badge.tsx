import type { ComponentChildren } from "preact";
import { classes } from "../lib/format";

export type Tone = "neutral" | "accent" | "good" | "warn" | "bad";

interface BadgeProps {
  tone?: Tone;
  /** Marks a state, as opposed to a label. */
  dot?: boolean;
  title?: string;
  children: ComponentChildren;
}

export function Badge({ tone = "neutral", dot, title, children }: BadgeProps) {
  return (
    <span class={classes("badge", tone, dot && "dot")} title={title}>
      {children}
    </span>
  );
}
