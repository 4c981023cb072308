import { formatNumber } from "../lib/format";

/** A number in a table, with a bar that compares it with the largest of its column. */
export function Meter({ value, max, text }: { value: number | null; max: number; text?: string }) {
  return (
    <span class="meter">
      {text ?? formatNumber(value)}
      <span aria-hidden="true">
        <span style={{ width: `${value ? Math.max((100 * value) / max, 3) : 0}%` }} />
      </span>
    </span>
  );
}
