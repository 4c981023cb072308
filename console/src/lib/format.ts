// Numbers, sizes and times as text. An unknown value is shown as a dash.
type Maybe = number | null | undefined;

export const UNKNOWN = "–";

const whole = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const rounded = new Intl.NumberFormat("en-US", { maximumSignificantDigits: 3 });
const compact = new Intl.NumberFormat("en-US", {
  notation: "compact",
  maximumSignificantDigits: 3,
});

/** 1,234,567 */
export function formatNumber(value: Maybe): string {
  return value == null ? UNKNOWN : whole.format(value);
}

/** 1.23M */
export function formatCompact(value: Maybe): string {
  return value == null ? UNKNOWN : compact.format(value);
}

/** "1 topic", "2 topics" */
export function formatCount(count: number, noun: string, plural = `${noun}s`): string {
  return `${whole.format(count)} ${count === 1 ? noun : plural}`;
}

/** 1.5 MiB */
export function formatBytes(bytes: Maybe): string {
  if (bytes == null) {
    return UNKNOWN;
  }
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  const scaled = bytes / 1024 ** power;
  return `${(power === 0 || scaled >= 1000 ? whole : rounded).format(scaled)} ${units[power] ?? ""}`;
}

/** 1.5 MiB/s */
export function formatByteRate(bytes: Maybe): string {
  return bytes == null ? UNKNOWN : `${formatBytes(bytes)}/s`;
}

const TIME_UNITS = [
  [86_400_000, "d"],
  [3_600_000, "h"],
  [60_000, "min"],
  [1000, "s"],
] as const;

/** 250 ms, 1.5 s, 7 d */
export function formatDuration(ms: Maybe): string {
  if (ms == null) {
    return UNKNOWN;
  }
  const [size, unit] = TIME_UNITS.find(([size]) => ms >= size) ?? [1, "ms"];
  return `${rounded.format(ms / size)} ${unit}`;
}

/** A duration in whole seconds: 0 s, 1.5 min */
export function formatSeconds(seconds: Maybe): string {
  return seconds === 0 ? "0 s" : formatDuration(seconds == null ? null : seconds * 1000);
}

/** "5 min ago", "in 2 h" */
export function formatRelative(timeMs: Maybe, nowMs = Date.now()): string {
  if (timeMs == null) {
    return UNKNOWN;
  }
  const distance = Math.abs(nowMs - timeMs);
  const found = TIME_UNITS.find(([size]) => distance >= size);
  if (found === undefined) {
    return "just now";
  }
  const span = `${whole.format(distance / found[0])} ${found[1]}`;
  return timeMs < nowMs ? `${span} ago` : `in ${span}`;
}

/** 2026-03-01 14:05:09 in the browser's time zone. A number that is no date is shown as it is. */
export function formatLocalTime(timeMs: Maybe, { withMs = false } = {}): string {
  if (timeMs == null || timeMs < 0) {
    return UNKNOWN;
  }
  const local = new Date(timeMs - new Date(timeMs).getTimezoneOffset() * 60_000);
  if (!(local.getUTCFullYear() <= 9999)) {
    return String(timeMs);
  }
  return local
    .toISOString()
    .slice(0, withMs ? 23 : 19)
    .replace("T", " ");
}

/** The browser's offset at that time: UTC, UTC+2, UTC-3:30. */
export function formatZone(timeMs = Date.now()): string {
  const offset = -Math.round(new Date(timeMs).getTimezoneOffset());
  const minutes = Math.abs(offset) % 60;
  const hours = `${offset < 0 ? "-" : "+"}${Math.floor(Math.abs(offset) / 60)}`;
  return `UTC${offset ? hours : ""}${minutes ? `:${String(minutes).padStart(2, "0")}` : ""}`;
}

/** 2026-03-01 14:05:09 UTC+1 */
export function formatTime(timeMs: Maybe, options: { withMs?: boolean } = {}): string {
  const local = formatLocalTime(timeMs, options);
  return timeMs != null && local.includes(":") ? `${local} ${formatZone(timeMs)}` : local;
}

/** The sum, or null if one of the values is unknown. */
export function sumOf(values: Maybe[]): number | null {
  return values.reduce<number | null>(
    (sum, one) => (sum === null || one == null ? null : sum + one),
    0,
  );
}

/** "Preparing rebalance" for PreparingRebalance or preparing_rebalance. */
export function formatWords(name: string): string {
  const words = name.replace(/(?<=[a-z])(?=[A-Z])|_/g, " ").toLowerCase();
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/** Joins the class names that are set. */
export function classes(...names: (string | false | undefined)[]): string {
  return names.filter(Boolean).join(" ");
}

/** A log's size, with both tiers if it has remote data. */
export function formatSizes(local: Maybe, remote: Maybe): string {
  return remote ? `${formatBytes(local)} local, ${formatBytes(remote)} remote` : formatBytes(local);
}
