// Keys and values as text: previews, indented JSON and hex dumps.
import type { Token } from "../../components/Tokens";
import type { Payload } from "./record";

const PREVIEW_CHARACTERS = 240;
const PREVIEW_BYTES = 32;
const INDENT_MAX = 32;
const HEX_ROW_BYTES = 16;
const CONTROL_PICTURES = 0x2400;

export const hexOf = (bytes: Uint8Array) =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");

/** Replaces control characters, other than tabs and line ends, with their visible symbols. */
export function withVisibleControls(text: string): string {
  return text.replace(/[^\t\n\r -\uffff]/g, (control) =>
    String.fromCharCode(CONTROL_PICTURES + control.charCodeAt(0)),
  );
}

/** The beginning of a payload, for one line. */
export function previewOf(payload: NonNullable<Payload>): string {
  return typeof payload === "string"
    ? withVisibleControls(payload.slice(0, PREVIEW_CHARACTERS))
    : hexOf(payload.subarray(0, PREVIEW_BYTES));
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

const JSON_TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*"?)(\s*:)?|\{\s*\}|\[\s*\]|[{}[\],]|([^\s{}[\],"]+)/g;

/**
 * Indents valid JSON, or its beginning. It works on the text, so large numbers, the order of
 * members and repeated names stay exactly as they were produced.
 */
export function* indentJson(json: string): Generator<Token> {
  let depth = 0;
  const newline = () => `\n${"  ".repeat(Math.min(depth, INDENT_MAX))}`;
  for (const [text, string, colon, literal] of json.matchAll(JSON_TOKEN)) {
    if (string !== undefined) {
      yield { kind: colon ? "key" : "string", text: string };
      if (colon) {
        yield { text: ": " };
      }
    } else if (literal !== undefined) {
      yield { kind: "literal", text };
    } else if (text === "{" || text === "[") {
      depth++;
      yield { text: text + newline() };
    } else if (text === "}" || text === "]") {
      depth--;
      yield { text: newline() + text };
    } else {
      yield { text: text === "," ? text + newline() : text.replace(/\s/g, "") };
    }
  }
}

export function hexDump(bytes: Uint8Array): string {
  const rows = [];
  for (let at = 0; at < bytes.length; at += HEX_ROW_BYTES) {
    const row = bytes.subarray(at, at + HEX_ROW_BYTES);
    const letters = String.fromCharCode(...row).replace(/[^ -~]/g, ".");
    const address = at.toString(16).padStart(4, "0");
    rows.push(`${address}  ${hexOf(row).padEnd(3 * HEX_ROW_BYTES)} ${letters}`);
  }
  return rows.join("\n");
}
