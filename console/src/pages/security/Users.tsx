// SCRAM users.
import { api } from "../../api/client";
import { ALTER_CLUSTER } from "../../api/permissions";
import { useSession } from "../../api/session";
import { Badge } from "../../components/Badge";
import { ConfirmDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { Name } from "../../components/Layout";
import { PagedList } from "../../components/PagedList";
import { Empty, Notice } from "../../components/States";
import type { Column } from "../../components/Table";
import { toast } from "../../components/Toasts";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import { useSecurityList } from "./list";
import { BrokerLoginWarning, type User, UserDialog } from "./UserDialog";

function Actions({ user, onChange }: { user: User; onChange: () => void }) {
  const isSelf = useSession().user === user.name;
  const remove = async () => {
    await api.delete(path`/users/${user.name}`);
    toast(`Deleted user ${user.name}.`);
    onChange();
  };
  return (
    <>
      <DialogButton
        needs={ALTER_CLUSTER}
        kind="ghost"
        small
        icon="edit"
        label={`Change the password of ${user.name}`}
        dialog={(onClose) => <UserDialog user={user} onDone={onChange} onClose={onClose} />}
      />
      <DialogButton
        needs={ALTER_CLUSTER}
        kind="ghost"
        small
        icon="trash"
        label={`Delete ${user.name}`}
        dialog={(onClose) => (
          <ConfirmDialog
            title="Delete user"
            typedName={user.used_by_brokers ? user.name : undefined}
            submitLabel="Delete"
            onSubmit={remove}
            onClose={onClose}
          >
            <p>
              <strong>{user.name}</strong> can no longer log in with this password. The user's
              delegation tokens end too. Its ACLs and quotas stay.
            </p>
            {user.used_by_brokers && <BrokerLoginWarning />}
            {isSelf && <Notice tone="warn">You are signed in as this user.</Notice>}
          </ConfirmDialog>
        )}
      />
    </>
  );
}

export function Users() {
  const { list } = useSecurityList<User>("/users");
  const hasLogin = useSession().user !== "ANONYMOUS";
  const columns: Column<User>[] = [
    {
      title: "User",
      kind: "wide",
      cell: ({ name, used_by_brokers }) => (
        <>
          <Name text={name} />
          {used_by_brokers && (
            <>
              {" "}
              <Badge tone="warn">Used by the brokers</Badge>
            </>
          )}
        </>
      ),
    },
    {
      title: "Mechanisms",
      minor: true,
      kind: "wide",
      cell: ({ mechanisms }) => (
        <span class="badges">
          {mechanisms.map((name) => (
            <Badge key={name}>{name}</Badge>
          ))}
        </span>
      ),
    },
    {
      title: "Rights",
      cell: ({ name }) => (
        <a href={href("/security/acls", { principal: `User:${name}` })}>Show ACLs</a>
      ),
    },
    {
      title: "Actions",
      kind: "actions",
      cell: (user) => <Actions user={user} onChange={list.reload} />,
    },
  ];
  return (
    <>
      {!hasLogin && (
        <Notice>
          This console has no login. Users apply to listeners with SASL; set{" "}
          <code>ottla.http.listener.name</code> to such a listener to require a login here too.
        </Notice>
      )}
      <PagedList
        list={list}
        noun="user"
        needs="Describe on the cluster"
        columns={columns}
        rowKey={({ name }) => name}
        toolbar={
          <div class="push">
            <DialogButton
              needs={ALTER_CLUSTER}
              kind="primary"
              icon="plus"
              dialog={(onClose) => <UserDialog onDone={list.reload} onClose={onClose} />}
            >
              Add user
            </DialogButton>
          </div>
        }
        empty={
          <Empty icon="user" title="No SCRAM users">
            Users of PLAIN, OAuth, Kerberos and client certificates are kept outside the cluster,
            and are not listed.
          </Empty>
        }
      />
    </>
  );
}
