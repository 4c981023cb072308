// The API's response about a transactional id.
import type { TopicPartition } from "../../api/partitions";

export interface Transaction {
  id: string;
  state: string;
  coordinator: number;
  producer_id: number;
  timeout_ms: number;
  start_ms: number | null;
  client_id: string | null;
  user: string | null;
  address: string | null;
  partitions: TopicPartition[];
}

export function isOpen({ state }: Transaction): boolean {
  return state === "Ongoing";
}
