import { api } from "../../api/client";
import { ConfirmDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { PageHeader, Tabs } from "../../components/Layout";
import { NotFound } from "../../components/NotFound";
import { Settings } from "../../components/Settings";
import { Loaded } from "../../components/States";
import { toast } from "../../components/Toasts";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";
import { href, navigate } from "../../lib/router";
import { StateBadge, TypeBadge } from "./badges";
import { DeadLetters } from "./DeadLetters";
import { DeleteOffsetsDialog } from "./DeleteOffsetsDialog";
import { GroupStats } from "./GroupStats";
import { Lag } from "./Lag";
import { useLagHistory } from "./lagHistory";
import { Members } from "./Members";
import { ResetDialog } from "./ResetDialog";
import type { Group } from "./types";

const POLL_MS = 2000;
const PARENT = { label: "Groups", href: href("/groups") };
const TAB_LABELS = {
  lag: "Lag",
  members: "Members",
  "dead-letters": "Dead letters",
  settings: "Settings",
};

function Actions({ group, onChange }: { group: Group; onChange: () => void }) {
  const remove = async () => {
    await api.delete(path`/groups/${group.id}`);
    toast(`Deleted group ${group.id}.`);
    navigate(PARENT.href);
  };
  return (
    <>
      <DialogButton
        needs={["READ", "GROUP", group.id]}
        icon="refresh"
        dialog={(onClose) => <ResetDialog group={group} onDone={onChange} onClose={onClose} />}
      >
        Reset offsets
      </DialogButton>
      <DialogButton
        needs={["DELETE", "GROUP", group.id]}
        destroys
        disabled={group.offsets.length === 0 && "The group has no offsets."}
        dialog={(onClose) => (
          <DeleteOffsetsDialog group={group} onDone={onChange} onClose={onClose} />
        )}
      >
        Delete offsets
      </DialogButton>
      <DialogButton
        needs={["DELETE", "GROUP", group.id]}
        icon="trash"
        disabled={group.members.length > 0 && "Stop the group's members first."}
        dialog={(onClose) => (
          <ConfirmDialog
            title="Delete group"
            submitLabel="Delete"
            onSubmit={remove}
            onClose={onClose}
          >
            <p>
              This deletes <strong>{group.id}</strong> with its offsets. Consumers that join it
              later start where their offset reset policy says.
            </p>
          </ConfirmDialog>
        )}
      >
        Delete
      </DialogButton>
    </>
  );
}

function Details({ group, tab }: { group: Group; tab: string }) {
  const samples = useLagHistory(group);
  const tabs = Object.entries(TAB_LABELS)
    .filter(([id]) => id !== "dead-letters" || group.type === "share")
    .map(([id, label]) => ({
      id,
      label,
      href: href(path`/groups/${group.id}/${id}`),
      count: id === "members" ? group.members.length : undefined,
    }));
  return (
    <>
      <GroupStats group={group} samples={samples} />
      <Tabs label="Views of the group" tabs={tabs} current={tab} />
      {tab === "lag" && <Lag group={group} samples={samples} />}
      {tab === "members" && <Members group={group} />}
      {tab === "dead-letters" && <DeadLetters groupId={group.id} />}
      {tab === "settings" && (
        <Settings
          path={path`/groups/${group.id}/configs`}
          ownSource="DYNAMIC_GROUP_CONFIG"
          changeNeeds={["ALTER_CONFIGS", "GROUP", group.id]}
          needs="DescribeConfigs on the group"
        />
      )}
    </>
  );
}

export function GroupPage({ id, tab = "lag" }: { id: string; tab?: string }) {
  const load = useApi<Group>(path`/groups/${id}`, { pollMs: POLL_MS });
  const group = load.data;
  if (!Object.hasOwn(TAB_LABELS, tab)) {
    return <NotFound />;
  }
  return (
    <>
      <PageHeader
        title={id}
        parent={PARENT}
        badges={
          group && (
            <>
              <TypeBadge type={group.type} />
              <StateBadge state={group.state} />
            </>
          )
        }
        actions={group && <Actions group={group} onChange={load.reload} />}
      />
      <Loaded load={load} what="this group" needs="Describe on the group" framed>
        {(loaded) => <Details group={loaded} tab={tab} />}
      </Loaded>
    </>
  );
}
