// The API's responses about clients.
export interface ClientTopic {
  name: string;
  produces: boolean;
  consumes: boolean;
  records_written: number;
  last_written_ms: number | null;
  last_read_ms: number | null;
}

export interface Client {
  node: number;
  listener: string;
  address: string;
  user: string;
  client_id: string | null;
  software: string | null;
  software_version: string | null;
  group: string | null;
  opened_ms: number;
  idle_ms: number;
  closed_ms: number | null;
  close_reason: string | null;
  requests: number;
  bytes_in: number;
  bytes_out: number;
  legacy_versions: boolean;
  last_error: { request: string; error: string; time_ms: number } | null;
  topics: ClientTopic[];
}

export const NEEDS = "Describe on the cluster";
export const PARTIAL = "A broker did not respond or has too many connections, so some are missing.";

export function clientKey({ node, address, opened_ms }: Client): string {
  return `${node} ${address} ${opened_ms}`;
}

export function softwareOf({
  software,
  software_version,
}: Pick<Client, "software" | "software_version">): string {
  return software ? `${software} ${software_version ?? ""}` : "Unknown software";
}
