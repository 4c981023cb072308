// The API's response about a transactional id.
export interface Transaction {
  id: string;
  state: string;
  coordinator: number;
  producer_id: number;
  timeout_ms: number;
  start_ms: number | null;
  partitions: { topic: string; partition: number }[];
}

export function isOpen({ state }: Transaction): boolean {
  return state === "Ongoing";
}
