// The responses of /backups.
export interface Backup {
  name: string;
  time_ms: number;
  topics: number;
  size_bytes: number;
  uploaded_bytes: number;
  scheduled: boolean;
  this_cluster: boolean;
  folder: string;
  state: "complete" | "partial" | "damaged";
}

export interface Operation {
  id: string | null;
  operation: string;
  backup: string | null;
  state: "running" | "done" | "failed";
  done_bytes: number;
  error: string | null;
  losses: string[];
  notes: string[];
}

export interface Restore {
  topic: string;
  done_bytes: number;
  size_bytes: number;
  error: string | null;
  blocked: boolean;
}

export interface Status {
  operations: Operation[];
  restores: Restore[];
}
