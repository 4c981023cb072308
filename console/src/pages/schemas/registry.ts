// The Schema Registry's API, which the broker serves beside its own.
import { request } from "../../api/client";
import { useSession } from "../../api/session";

export interface Version {
  subject: string;
  version: number;
  id: number;
  schemaType: string;
  schema: string;
  references?: { name: string; subject: string; version: number }[];
}

export const FORMATS = [
  { value: "AVRO", label: "Avro" },
  { value: "PROTOBUF", label: "Protobuf" },
  { value: "JSON", label: "JSON Schema" },
];

export function formatName(type: string | undefined): string {
  if (type === "INT32" || type === "INT64") {
    return "Integer";
  }
  return FORMATS.find(({ value }) => value === type)?.label ?? "";
}

export function formatLevel(level: string): string {
  return level.replace("_", " ").toLowerCase();
}

/** The topic whose ACLs apply to a subject. */
export function topicOf(subject: string): string {
  return subject.replace(/^:\.[^:]*:/, "").replace(/-(key|value)$/, "");
}

/** The prefix of reads, and with an external registry the reason that nothing can be written. */
export function useSource(): { prefix: string; locked: string | false } {
  return useSession().external_registry
    ? { prefix: "/external", locked: "The console only reads an external registry." }
    : { prefix: "", locked: false };
}

export async function get<T>(path: string, signal?: AbortSignal): Promise<T> {
  return (await (await request("GET", path, { base: "registry", signal })).json()) as T;
}

export async function post<T>(path: string, body: object): Promise<T> {
  return (await (await request("POST", path, { base: "registry", body })).json()) as T;
}

export function change(method: "PUT" | "DELETE", path: string, body?: object): Promise<Response> {
  return request(method, path, { base: "registry", body });
}
