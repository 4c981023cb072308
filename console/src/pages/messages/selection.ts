// Which records a view shows. All of it comes from the URL.
import type { Route } from "../../lib/router";

/** The search conditions, named as in the API. */
export const CONDITIONS = [
  "contains",
  "key",
  "header",
  "header_value",
  "field",
  "equals",
  "where",
] as const;
export type Conditions = Record<(typeof CONDITIONS)[number], string>;

const STARTS = ["newest", "oldest", "offset", "time", "live"] as const;
export type Start = (typeof STARTS)[number];

export interface Selection {
  topic: string;
  /** Empty for all partitions. */
  partition: string;
  start: Start;
  /** The offset or the timestamp to start at. */
  at: number;
  /** The offset or the timestamp to end before. */
  to?: number;
  conditions: Conditions;
  isSearch: boolean;
  uncommitted: boolean;
  ignoresCase: boolean;
}

const numberOf = (text = "") => (/^\d{1,15}$/.test(text) ? Number(text) : undefined);

export function selectionOf(topic: string, query: Route["query"]): Selection {
  const entries = CONDITIONS.map((name) => [name, query[name] ?? ""] as const);
  return {
    topic,
    partition: query.partition ?? "",
    start: STARTS.find((start) => start === query.from) ?? "newest",
    at: numberOf(query.at) ?? 0,
    to: query.from === "offset" || query.from === "time" ? numberOf(query.to) : undefined,
    conditions: Object.fromEntries(entries) as Conditions,
    isSearch: entries.some(([, text]) => text !== ""),
    uncommitted: query.uncommitted === "true",
    ignoresCase: query.ignore_case === "true",
  };
}
