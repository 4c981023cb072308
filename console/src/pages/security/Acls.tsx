import { api } from "../../api/client";
import { ALTER_CLUSTER } from "../../api/permissions";
import { Badge } from "../../components/Badge";
import { Button } from "../../components/Button";
import { ConfirmDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { Card, Facts, Name } from "../../components/Layout";
import { PagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { toast } from "../../components/Toasts";
import { useQueryState } from "../../lib/router";
import { type Acl, operationName, RESOURCES } from "./acl";
import { AclDialog } from "./AclDialog";
import { useSecurityList } from "./list";
import { PresetDialog, ROLES } from "./PresetDialog";

function Pattern({ acl: { resource_name, pattern_type } }: { acl: Acl }) {
  if (pattern_type === "PREFIXED") {
    return (
      <>
        <span class="muted">Starts with</span> <Name text={resource_name} />
      </>
    );
  }
  return resource_name === "*" ? <span class="muted">Any</span> : <Name text={resource_name} />;
}

const FIELDS: Column<Acl>[] = [
  { title: "Principal", kind: "wide", cell: ({ principal }) => <Name text={principal} /> },
  {
    title: "Permission",
    cell: ({ permission }) =>
      permission === "ALLOW" ? <Badge tone="good">Allow</Badge> : <Badge tone="bad">Deny</Badge>,
  },
  { title: "Operation", cell: ({ operation }) => operationName(operation) },
  { title: "Resource", cell: ({ resource_type }) => RESOURCES[resource_type].label },
  { title: "Name", kind: "wide", cell: (acl) => <Pattern acl={acl} /> },
  {
    title: "Host",
    cell: ({ host }) => (host === "*" ? <span class="muted">Any host</span> : <Name text={host} />),
  },
];

function DeleteButton({ acl, onDone }: { acl: Acl; onDone: () => void }) {
  const remove = async () => {
    await api.delete("/acls", { ...acl });
    toast("Deleted the ACL.");
    onDone();
  };
  return (
    <DialogButton
      needs={ALTER_CLUSTER}
      kind="ghost"
      small
      icon="trash"
      label="Delete this ACL"
      dialog={(onClose) => (
        <ConfirmDialog title="Delete ACL" submitLabel="Delete" onSubmit={remove} onClose={onClose}>
          <Facts items={FIELDS.map(({ title, cell }) => [title, cell(acl)])} />
          <p class="muted">The change also applies to open connections.</p>
        </ConfirmDialog>
      )}
    />
  );
}

export function Acls() {
  const [principal, setPrincipal] = useQueryState("principal");
  const { list, errorCode } = useSecurityList<Acl>("/acls", { principal });
  if (errorCode === "SECURITY_DISABLED") {
    return (
      <Card>
        <Empty icon="security" title="ACLs are off">
          The cluster has no authorizer, so every client may do everything. To use ACLs, set{" "}
          <code>authorizer.class.name</code> and <code>super.users</code> on every node.
        </Empty>
      </Card>
    );
  }
  return (
    <PagedList
      list={list}
      noun="ACL"
      stacked
      needs="Describe on the cluster"
      columns={[
        ...FIELDS,
        {
          title: "Actions",
          kind: "actions",
          cell: (acl) => <DeleteButton acl={acl} onDone={list.reload} />,
        },
      ]}
      rowKey={(acl) => JSON.stringify(acl)}
      toolbar={
        <div class="row push">
          {principal && (
            <Button kind="ghost" icon="close" onClick={() => setPrincipal("")}>
              Only {principal}
            </Button>
          )}
          {ROLES.map((role) => (
            <DialogButton
              key={role}
              needs={ALTER_CLUSTER}
              dialog={(onClose) => (
                <PresetDialog preset={role} onDone={list.reload} onClose={onClose} />
              )}
            >
              Allow a {role}
            </DialogButton>
          ))}
          <DialogButton
            needs={ALTER_CLUSTER}
            kind="primary"
            icon="plus"
            dialog={(onClose) => <AclDialog onDone={list.reload} onClose={onClose} />}
          >
            Add ACL
          </DialogButton>
        </div>
      }
      empty={
        <Empty icon="security" title={principal ? `No ACLs name ${principal}` : "No ACLs"}>
          Without an ACL, only super users have rights, unless{" "}
          <code>allow.everyone.if.no.acl.found</code> is set.
        </Empty>
      }
    />
  );
}
