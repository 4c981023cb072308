export interface MirrorSummary {
  name: string;
  state: string;
  source: string;
  topic_count: number;
  lag: number | null;
  problem_count: number;
}

export interface MirrorTopic {
  topic: string;
  state: string;
  partitions: number;
  lag: number | null;
}

export interface Mirror extends Omit<MirrorSummary, "topic_count" | "problem_count"> {
  pattern: string;
  acls: boolean;
  throttle_bytes: number | null;
  topics: MirrorTopic[];
  problems: { topic: string | null; problem: string }[];
  source_id: string | null;
  losses?: { loss: string }[];
  pending?: { pending: string }[];
  warnings?: { warning: string }[];
}
