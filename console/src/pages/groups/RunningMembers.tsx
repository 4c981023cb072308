// The choice to move the offsets of a group that has members.
import { useDenial } from "../../api/permissions";
import { Checkbox } from "../../components/Fields";
import { Notice } from "../../components/States";
import { formatCount } from "../../lib/format";
import type { Group } from "./types";

interface RunningMembersProps {
  group: Group;
  force: boolean;
  onChange: (force: boolean) => void;
}

export function RunningMembers({ group, force, onChange }: RunningMembersProps) {
  const denial = useDenial(["DELETE", "GROUP", group.id]);
  const isMovable = ["classic", "consumer"].includes(group.type) && group.assignor !== "stream";
  return group.members.length === 0 ? null : (
    <>
      <Notice tone="warn">
        The group has {formatCount(group.members.length, "member")}. Stop its consumers before you
        reset its offsets{isMovable && ", or move them while they run"}.
      </Notice>
      {isMovable && (
        <Checkbox
          label="Move the running consumers"
          hint={
            denial ??
            "They read on until their next heartbeat, and rejoin as after a session timeout. That ends a program that does not handle a failed commit."
          }
          disabled={denial !== undefined}
          value={force}
          onChange={onChange}
        />
      )}
    </>
  );
}
