// Responses of the API that several pages use; /api/v1/openapi.json describes them.
export interface Page<T> {
  items: T[];
  total: number;
  next: string | null;
  /** False if a broker's items are missing; only some lists have it. */
  complete?: boolean;
  /** The items whose figure could not be read for a sort; they come last. */
  unsorted?: number;
}

export interface Session {
  user: string | null;
  groups: string[];
  read_only: boolean;
  version: string;
  cluster_name: string;
  /** Such as DESCRIBE; empty without Describe on the cluster. */
  cluster_operations: string[];
  external_registry: boolean;
}

export interface Broker {
  id: number;
  host: string;
  port: number;
  rack: string | null;
  state: "up" | "fenced" | "unreachable";
  problem: string | null;
  cordoned: boolean | null;
  replicas: number;
  leaders: number;
  size_bytes: number | null;
  free_bytes: number | null;
}

export interface Cluster {
  id: string;
  healthy: boolean;
  /** False if the state of the controllers is unknown. */
  complete: boolean;
  controller_problems?: { problem: string }[];
  topics: number;
  internal_topics: number;
  partitions: number;
  under_replicated: number;
  offline: number;
  brokers: Broker[];
}

export interface Quorum {
  active_controller: number;
  epoch: number;
  nodes: {
    id: number;
    role: "leader" | "follower" | "observer";
    lag: number | null;
    last_heard_ms: number | null;
  }[];
}

export interface TopicSummary {
  name: string;
  internal: boolean;
  partition_count: number;
  replication_factor: number;
  under_replicated: number;
  offline: number;
  /** Only in a list with details=true. */
  records?: number | null;
  size_bytes?: number | null;
  remote_size_bytes?: number;
  /** Per second. */
  bytes_in?: number | null;
  bytes_out?: number | null;
  /** Missing without DescribeConfigs. A limit of null is none. */
  retention?: { cleanup_policy: string; ms: number | null; bytes: number | null };
  marks?: ("protected" | "read_only" | "waits_for_groups" | "mirrored")[];
}

export interface Partition {
  partition: number;
  leader: number | null;
  replicas: number[];
  isr: number[];
  start_offset: number | null;
  end_offset: number | null;
  size_bytes: number | null;
  remote_size_bytes?: number;
}

export interface Topic extends TopicSummary {
  id: string;
  partitions: Partition[];
}

export interface ConfigEntry {
  name: string;
  value: string | null;
  source: string;
  /** The setting that applies without this one. */
  inherited?: { name: string; value: string | null };
  sensitive: boolean;
  read_only: boolean;
  status: "supported" | "ignored" | "rejected" | null;
  description: string | null;
  allowed: string | null;
}

/** The response to a change of settings. */
export interface Saved {
  ignored?: string[];
}
