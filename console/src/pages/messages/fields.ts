// The fields of JSON values, for the columns of the list.
import { payloadOf, type StoredRecord } from "./record";
import { indentJson, isJson } from "./render";

const SCANNED_CHARACTERS = 256 * 1024;
const OFFERED_MAX = 200;

/** The texts by their path, in which `*` stands for the elements of an array. */
export type Fields = Map<string, string[]>;

/** It reads the text, so that large numbers keep their digits. */
export function fieldsOf(record: StoredRecord): Fields {
  const json = record.value_decoded?.json ?? payloadOf(record, "value");
  const fields: Fields = new Map();
  if (typeof json !== "string" || json.length > SCANNED_CHARACTERS || !isJson(json)) {
    return fields;
  }
  const steps: string[] = [];
  for (const { kind, text } of indentJson(json)) {
    if (kind === "key") {
      steps[steps.length - 1] = JSON.parse(text) as string;
    } else if (kind !== undefined && steps.length > 0) {
      const path = steps.join(".");
      const texts = fields.get(path) ?? [];
      texts.push(kind === "string" ? (JSON.parse(text) as string) : text);
      fields.set(path, texts);
    } else if (/^[{[]\n/.test(text)) {
      steps.push("*");
    } else if (text.startsWith("\n")) {
      steps.pop();
    }
  }
  return fields;
}

/** The paths that occur, in the order of their first appearance. */
export function pathsOf(all: Fields[]): string[] {
  return [...new Set(all.flatMap((fields) => [...fields.keys()]))].slice(0, OFFERED_MAX);
}
