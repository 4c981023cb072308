// A cordoned broker (KIP-1066) keeps its replicas and gets no new ones.
import { api } from "../../api/client";
import type { ConfigEntry } from "../../api/types";
import { path } from "../../lib/query";

const SETTING = "cordoned.log.dirs";

export async function cordon(brokerId: number): Promise<void> {
  await api.patch(path`/brokers/${brokerId}/configs`, { configs: { [SETTING]: "*" } });
}

/** Removes a dynamic cordon. One from the properties file is overridden with an empty value. */
export async function uncordon(brokerId: number): Promise<void> {
  const target = path`/brokers/${brokerId}/configs`;
  const { items } = await api.get<{ items: ConfigEntry[] }>(target);
  const isStatic = items.find(({ name }) => name === SETTING)?.source === "STATIC_BROKER_CONFIG";
  await api.patch(target, { configs: { [SETTING]: isStatic ? "" : null } });
}
