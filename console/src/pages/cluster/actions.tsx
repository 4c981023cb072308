// The buttons that cordon, drain and remove a broker, and that elect leaders.
import { api } from "../../api/client";
import { ALTER_CLUSTER, CONFIGURE_CLUSTER } from "../../api/permissions";
import type { Broker } from "../../api/types";
import { Button } from "../../components/Button";
import { ConfirmDialog, FormDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { toast } from "../../components/Toasts";
import { formatCount } from "../../lib/format";
import { path } from "../../lib/query";
import { href, navigate } from "../../lib/router";
import { cordon, uncordon } from "./cordon";

interface BrokerActionsProps {
  broker: Broker;
  small?: boolean;
  onChange: () => void;
}

function RemoveButton({ broker: { id, replicas }, small, onChange }: BrokerActionsProps) {
  const remove = async () => {
    await api.delete(path`/brokers/${id}`);
    toast(`Removed broker ${id}.`);
    navigate(href("/cluster"));
    onChange();
  };
  return (
    <DialogButton
      needs={ALTER_CLUSTER}
      small={small}
      destroys
      disabled={replicas > 0 && "Drain the broker first."}
      dialog={(onClose) => (
        <ConfirmDialog
          title={`Remove broker ${id}`}
          submitLabel="Remove"
          onSubmit={remove}
          onClose={onClose}
        >
          <p>The cluster no longer expects this broker. If it starts again, it registers anew.</p>
        </ConfirmDialog>
      )}
    >
      Remove
    </DialogButton>
  );
}

export function BrokerActions(props: BrokerActionsProps) {
  const {
    broker: { id, state, cordoned },
    small,
    onChange,
  } = props;
  const verb = cordoned ? "Uncordon" : "Cordon";
  const toggle = async () => {
    await (cordoned ? uncordon(id) : cordon(id));
    toast(`${verb}ed broker ${id}.`);
    onChange();
  };
  return (
    <>
      <DialogButton
        needs={CONFIGURE_CLUSTER}
        small={small}
        disabled={state !== "up" && "The broker is not up."}
        dialog={(onClose) => (
          <FormDialog
            title={`${verb} broker ${id}`}
            submitLabel={verb}
            onSubmit={toggle}
            onClose={onClose}
          >
            <p>
              {cordoned
                ? "The broker can get new replicas again. Rebalance the cluster to move some to it."
                : "The broker keeps serving its replicas, but gets no new ones."}
            </p>
          </FormDialog>
        )}
      >
        {verb}
      </DialogButton>
      <Button small={small} onClick={() => navigate(href("/cluster/drain", { brokers: id }))}>
        Drain
      </Button>
      {state === "fenced" && <RemoveButton {...props} />}
    </>
  );
}

export function ElectButton({ onDone }: { onDone: () => void }) {
  const elect = async () => {
    const { elected } = await api.post<{ elected: number }>("/elections");
    toast(
      elected === 0
        ? "No leader had to change."
        : `Changed the leader of ${formatCount(elected, "partition")}.`,
    );
    onDone();
  };
  return (
    <DialogButton
      needs={ALTER_CLUSTER}
      dialog={(onClose) => (
        <FormDialog
          title="Elect preferred leaders"
          submitLabel="Elect"
          onSubmit={elect}
          onClose={onClose}
        >
          <p>
            The preferred replica of each partition becomes its leader, if it is in sync. No data
            moves, and clients follow the new leaders by themselves.
          </p>
        </FormDialog>
      )}
    >
      Elect preferred leaders
    </DialogButton>
  );
}
