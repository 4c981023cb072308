// The registry's compatibility check, with its messages as sentences.
import { toError } from "../../api/client";
import { path } from "../../lib/query";
import { post } from "./registry";

// Findings are in single quotes for Avro, and in double quotes for the other formats.
const FINDING = /^\{errorType:['"]\w+['"], description:['"](.*) \(path '#?(.*)'\)['"]\}$/s;
const VERSION = /^\{oldSchemaVersion: (\d+)\}$/;
const LEVEL = /^\{validateFields: .*compatibility: '(\w+)'\}$/;

export interface Verdict {
  isCompatible: boolean;
  summary: string;
  reasons: string[];
}

function sentencesOf(message: string): string[] {
  const [, description, place] = FINDING.exec(message) ?? [];
  if (description === undefined) {
    return message.startsWith("{") ? [] : [message];
  }
  return [place && place !== "/" ? `${description}, at ${place}.` : `${description}.`];
}

function explain(messages: string[]): Verdict {
  const find = (pattern: RegExp) => messages.map((one) => pattern.exec(one)?.[1]).find(Boolean);
  const version = find(VERSION);
  const level = find(LEVEL)?.replace("_", " ").toLowerCase();
  return {
    isCompatible: false,
    summary:
      `The schema is not compatible${version ? ` with version ${version}` : ""}.` +
      (level ? ` The subject's level is ${level}.` : ""),
    reasons: [...new Set(messages.flatMap(sentencesOf))],
  };
}

export async function checkSchema(subject: string, body: object): Promise<Verdict> {
  try {
    const result = await post<{ is_compatible: boolean; messages?: string[] }>(
      path`/compatibility/subjects/${subject}/versions?verbose=true`,
      body,
    );
    return result.is_compatible
      ? { isCompatible: true, summary: "The schema is compatible.", reasons: [] }
      : explain(result.messages ?? []);
  } catch (error) {
    return { isCompatible: false, summary: toError(error).message, reasons: [] };
  }
}
