// #/security/TAB.
import "./security.css";

import { PageHeader, Tabs } from "../../components/Layout";
import { NotFound } from "../../components/NotFound";
import { href } from "../../lib/router";
import { Acls } from "./Acls";
import { Quotas } from "./Quotas";
import { Tokens } from "./Tokens";
import { Users } from "./Users";

const TABS = [
  { id: "users", label: "Users", View: Users },
  { id: "tokens", label: "Tokens", View: Tokens },
  { id: "acls", label: "ACLs", View: Acls },
  { id: "quotas", label: "Quotas", View: Quotas },
].map((tab) => ({ ...tab, href: href(`/security/${tab.id}`) }));

export function SecuritySection({ segments: [id = "users"] }: { segments: string[] }) {
  const tab = TABS.find((one) => one.id === id);
  if (tab === undefined) {
    return <NotFound />;
  }
  return (
    <>
      <PageHeader title="Security" />
      <Tabs label="Views" tabs={TABS} current={id} />
      <tab.View />
    </>
  );
}
