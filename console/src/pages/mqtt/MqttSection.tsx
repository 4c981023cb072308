// #/mqtt/TAB.
import { PageHeader, Tabs } from "../../components/Layout";
import { NotFound } from "../../components/NotFound";
import { href } from "../../lib/router";
import { Retained } from "./Retained";
import { Clients, Sessions } from "./Sessions";

const TABS = [
  { id: "clients", label: "Clients", View: Clients },
  { id: "sessions", label: "Sessions", View: Sessions },
  { id: "retained", label: "Retained messages", View: Retained },
].map((tab) => ({ ...tab, href: href(`/mqtt/${tab.id}`) }));

export function MqttSection({ segments: [id = "clients"] }: { segments: string[] }) {
  const tab = TABS.find((one) => one.id === id);
  if (tab === undefined) {
    return <NotFound />;
  }
  return (
    <>
      <PageHeader title="MQTT" />
      <Tabs label="Views" tabs={TABS} current={id} />
      <tab.View />
    </>
  );
}
