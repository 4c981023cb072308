// #/groups, #/groups?view=delayed and #/groups/ID/TAB.
import "./groups.css";

import { PageHeader, Tabs } from "../../components/Layout";
import { href, useRoute } from "../../lib/router";
import { DelayedRecords } from "./DelayedRecords";
import { GroupList } from "./GroupList";
import { GroupPage } from "./GroupPage";

const TABS = [
  { id: "groups", label: "Groups", href: href("/groups") },
  // Any path segment could be the id of a group.
  { id: "delayed", label: "Delayed records", href: href("/groups", { view: "delayed" }) },
];

export function GroupsSection({ segments: [id, tab] }: { segments: string[] }) {
  const showsDelayed = useRoute().query.view === "delayed";
  if (id !== undefined) {
    return <GroupPage key={id} id={id} tab={tab} />;
  }
  return (
    <>
      <PageHeader title="Groups" />
      <Tabs label="Views" tabs={TABS} current={showsDelayed ? "delayed" : "groups"} />
      {showsDelayed ? <DelayedRecords /> : <GroupList />}
    </>
  );
}
