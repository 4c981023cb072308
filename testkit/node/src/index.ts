// A real Kafka-compatible cluster for each test: a thin wrapper of `ottla dev`.
/// <reference lib="esnext.disposable" preserve="true" />
import { readFile } from "node:fs/promises";
import { call, run } from "./program";

export interface Options {
  /** 1 unless given. */
  brokers?: number;
  /** Each is "name" or "name:partitions". */
  topics?: string[];
  /** The path of a provisioning file. */
  init?: string;
  /** Broker settings. */
  config?: Record<string, string | number | boolean>;
  /** Requires a login as a user of the provisioning file. */
  sasl?: boolean;
  /** The first broker's port; free ones unless given. */
  port?: number;
}

export interface FaultOptions {
  api:
    | "Produce"
    | "Fetch"
    | "OffsetCommit"
    | "ShareFetch"
    | "ShareAcknowledge"
    | "Heartbeat"
    | "ConsumerGroupHeartbeat"
    | "ShareGroupHeartbeat"
    | "StreamsGroupHeartbeat"
    | "EndTxn";
  /** An error of Kafka's protocol, such as "NOT_ENOUGH_REPLICAS". */
  error?: string;
  delayMs?: number;
  /** Closes the connection before or after the request's work. */
  disconnect?: "before" | "after";
  /** The number of requests to hit: 1 unless given, and -1 for all. */
  count?: number;
  node?: number;
  topic?: string;
  partition?: number;
  group?: string;
  transactionalId?: string;
  clientId?: string;
}

export interface Fault {
  /** The number of requests that it has hit; also known after `remove()`. */
  hits(): Promise<number>;
  remove(): Promise<void>;
}

/** A broker. Each action resolves when it has taken effect. */
export interface Node {
  readonly id: number;
  readonly address: string;
  /** A controlled shutdown. */
  stop(): Promise<void>;
  /** A crash. */
  kill(): Promise<void>;
  /** The node keeps its connections, and responds to nothing until `resume()`. */
  freeze(): Promise<void>;
  resume(): Promise<void>;
  /** Starts it again, with its port and data. */
  start(): Promise<void>;
  restart(): Promise<void>;
  log(): Promise<string>;
}

export interface Cluster extends AsyncDisposable {
  /** The brokers' addresses, separated by commas. */
  readonly bootstrapServers: string;
  /** The same as a list. */
  readonly brokers: string[];
  /** The console and the HTTP API. */
  readonly httpUrl: string;
  readonly schemaRegistryUrl: string;
  readonly nodes: Node[];
  /** Waits until a running node leads the partition. */
  leader(topic: string, partition?: number): Promise<Node>;
  inject(fault: FaultOptions): Promise<Fault>;
  clearFaults(): Promise<void>;
  /** Ends all nodes and deletes their data. */
  stop(): Promise<void>;
}

interface NodeJson {
  id: number;
  address: string;
  log: string;
}

interface ReadyJson {
  bootstrap_servers: string;
  http_url: string;
  schema_registry_url: string;
  nodes: NodeJson[];
}

function nodeOf(api: string, { id, address, log }: NodeJson): Node {
  const action = (name: string) => async () => {
    await call("POST", `${api}/nodes/${id}/${name}`);
  };
  return {
    id,
    address,
    stop: action("stop"),
    kill: action("kill"),
    freeze: action("freeze"),
    resume: action("resume"),
    start: action("start"),
    restart: action("restart"),
    log: () => readFile(log, "utf8"),
  };
}

async function inject(api: string, options: FaultOptions): Promise<Fault> {
  const { delayMs, transactionalId, clientId, ...same } = options;
  const body = {
    delay_ms: delayMs,
    transactional_id: transactionalId,
    client_id: clientId,
    ...same,
  };
  const { id } = (await call("POST", `${api}/faults`, body)) as { id: number };
  const url = `${api}/faults/${id}`;
  let removed: Promise<unknown> | undefined;
  return {
    hits: async () => ((await (removed ?? call("GET", url))) as { hits: number }).hits,
    async remove() {
      await (removed ??= call("DELETE", url));
    },
  };
}

/** Resolves when the cluster is ready. The error of a failed start has the broker's log. */
export async function start(options: Options = {}): Promise<Cluster> {
  const { brokers = 1, topics = [], init, config = {}, sasl, port = 0, ...unknown } = options;
  if (Object.keys(unknown).length > 0) {
    throw new TypeError(`Unknown options: ${Object.keys(unknown).join(", ")}`);
  }
  const [line, stop] = await run([
    "dev",
    "--json",
    `--port=${port}`,
    `--brokers=${brokers}`,
    ...topics.map((topic) => `--topic=${topic}`),
    ...(init === undefined ? [] : [`--init=${init}`]),
    ...(sasl ? ["--sasl"] : []),
    ...Object.entries(config).map(([key, value]) => `--override=${key}=${String(value)}`),
  ]);
  const ready = JSON.parse(line) as ReadyJson;
  const api = `${ready.http_url}/api/v1`;
  return {
    bootstrapServers: ready.bootstrap_servers,
    brokers: ready.bootstrap_servers.split(","),
    httpUrl: ready.http_url,
    schemaRegistryUrl: ready.schema_registry_url,
    nodes: ready.nodes.map((node) => nodeOf(api, node)),
    async leader(topic, partition = 0) {
      const url = `${api}/leaders/${encodeURIComponent(topic)}/${partition}`;
      return nodeOf(api, (await call("GET", url)) as NodeJson);
    },
    inject: (fault) => inject(api, fault),
    async clearFaults() {
      await call("DELETE", `${api}/faults`);
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}
