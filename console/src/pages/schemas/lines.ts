// A schema's text, and the differences between two texts.
import type { Token } from "../../components/Tokens";
import { indentJson } from "../messages/render";
import type { Version } from "./registry";

const CELLS_MAX = 4_000_000;

export interface Line {
  change?: "ins" | "del";
  text: string;
}

const PROTO_TOKEN =
  /(\/\/.*)|("(?:[^"\\\n]|\\.)*")|\b(\d+|true|false)\b|\b(syntax|edition|package|import|option|message|enum|service|rpc|returns|oneof|map|repeated|optional|required|reserved|extend)\b|\w+|[^\w"/]+|[^]/g;

/** The pieces of textOf. */
export function tokensOf({ schemaType, schema }: Version): Token[] {
  if (schemaType !== "PROTOBUF") {
    return [...indentJson(schema)];
  }
  return Array.from(schema.trim().matchAll(PROTO_TOKEN), ([text, , string, literal, keyword]) => {
    const groups = [
      [string, "string"],
      [literal, "literal"],
      [keyword, "key"],
    ] as const;
    return { text, kind: groups.find(([found]) => found !== undefined)?.[1] };
  });
}

export function textOf(version: Version): string {
  return tokensOf(version)
    .map(({ text }) => text)
    .join("");
}

/** By the longest common subsequence. If that is too costly, all lines count as replaced. */
function align(before: string[], after: string[]): Line[] {
  const width = after.length + 1;
  const cells = before.length * width;
  const lengths = new Uint16Array(cells <= CELLS_MAX ? cells : 0);
  const common = (i: number, j: number) => lengths[i * width + j] ?? 0;
  for (let i = lengths.length / width - 1; i >= 0; i--) {
    for (let j = after.length - 1; j >= 0; j--) {
      lengths[i * width + j] =
        before[i] === after[j]
          ? common(i + 1, j + 1) + 1
          : Math.max(common(i + 1, j), common(i, j + 1));
    }
  }
  const lines: Line[] = [];
  for (let i = 0, j = 0; i < before.length || j < after.length;) {
    if (before[i] === after[j]) {
      lines.push({ text: before[i++] ?? "" });
      j++;
    } else if (i < before.length && (j === after.length || common(i + 1, j) >= common(i, j + 1))) {
      lines.push({ change: "del", text: before[i++] ?? "" });
    } else {
      lines.push({ change: "ins", text: after[j++] ?? "" });
    }
  }
  return lines;
}

export function diff(oldText: string, newText: string): Line[] {
  const [before, after] = [oldText.split("\n"), newText.split("\n")];
  const shorter = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < shorter && before[head] === after[head]) {
    head++;
  }
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) {
    tail++;
  }
  const middle = (lines: string[]) => lines.slice(head, lines.length - tail);
  const kept = (from: number, to?: number) => after.slice(from, to).map((text) => ({ text }));
  return [...kept(0, head), ...align(middle(before), middle(after)), ...kept(after.length - tail)];
}
