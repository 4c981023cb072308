import { CONFIGURE_CLUSTER } from "../../api/permissions";
import { ConfirmDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { Name } from "../../components/Layout";
import { PagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { toast } from "../../components/Toasts";
import { UNKNOWN } from "../../lib/format";
import { useSecurityList } from "./list";
import { changeQuota, type Entity, ENTITY_LABELS, LIMITS, type Quota, typesOf } from "./quota";
import { QuotaDialog } from "./QuotaDialog";

function EntityName({ entity }: { entity: Entity }) {
  return (
    <span class="quota-entity">
      {typesOf(entity).map((type) => (
        <span key={type}>
          <span class="muted">{ENTITY_LABELS[type]}</span>{" "}
          {entity[type] ? <Name text={entity[type]} /> : <em>default</em>}
        </span>
      ))}
    </span>
  );
}

function Actions({ quota, onChange }: { quota: Quota; onChange: () => void }) {
  const remove = async () => {
    await changeQuota(
      quota,
      Object.keys(quota.values).map((key) => [key, null]),
    );
    toast("Deleted the quota.");
    onChange();
  };
  return (
    <>
      <DialogButton
        needs={CONFIGURE_CLUSTER}
        kind="ghost"
        small
        icon="edit"
        label="Edit this quota"
        dialog={(onClose) => <QuotaDialog quota={quota} onDone={onChange} onClose={onClose} />}
      />
      <DialogButton
        needs={CONFIGURE_CLUSTER}
        kind="ghost"
        small
        icon="trash"
        label="Delete this quota"
        dialog={(onClose) => (
          <ConfirmDialog
            title="Delete quota"
            submitLabel="Delete"
            onSubmit={remove}
            onClose={onClose}
          >
            <EntityName entity={quota} />
            <p>This removes its limits. The next less specific quota applies, if there is one.</p>
          </ConfirmDialog>
        )}
      />
    </>
  );
}

export function Quotas() {
  const { list } = useSecurityList<Quota>("/quotas");
  const columns: Column<Quota>[] = [
    { title: "Applies to", kind: "wide", cell: (quota) => <EntityName entity={quota} /> },
    ...LIMITS.map(({ key, label, format }): Column<Quota> => ({
      title: label,
      kind: "number",
      cell: ({ values: { [key]: value } }) =>
        value === undefined ? (
          <span class="muted">{UNKNOWN}</span>
        ) : (
          <span title={`${key}=${value}`}>{format(value)}</span>
        ),
    })),
    {
      title: "Actions",
      kind: "actions",
      cell: (quota) => <Actions quota={quota} onChange={list.reload} />,
    },
  ];
  return (
    <PagedList
      list={list}
      noun="quota"
      needs="DescribeConfigs on the cluster"
      columns={columns}
      rowKey={({ user, client_id, ip }) => JSON.stringify([user, client_id, ip])}
      toolbar={
        <div class="push">
          <DialogButton
            needs={CONFIGURE_CLUSTER}
            kind="primary"
            icon="plus"
            dialog={(onClose) => <QuotaDialog onDone={list.reload} onClose={onClose} />}
          >
            Add quota
          </DialogButton>
        </div>
      }
      empty={
        <Empty title="No quotas">
          A quota limits the throughput of a user or a client ID, or the connection rate of an IP
          address.
        </Empty>
      }
    />
  );
}
