import type { ComponentChildren } from "preact";
import { type Right, useDenial } from "../api/permissions";
import { useSession } from "../api/session";
import { classes } from "../lib/format";
import { Icon, type IconName } from "./Icon";

export interface ButtonProps {
  kind?: "primary" | "danger" | "ghost";
  icon?: IconName;
  small?: boolean;
  /** It leads to a loss, and is red. The icon `trash` implies it. */
  destroys?: boolean;
  /** The accessible name and tooltip. A button without text needs one. */
  label?: string;
  /** The button leads to a change in the cluster, so read-only mode disables it. */
  writes?: boolean;
  /** The ACL that the change takes; a user without it gets a disabled button. */
  needs?: Right;
  /** A text is shown as the reason. */
  disabled?: boolean | string;
  pending?: boolean;
  /** The state of a button that toggles something. */
  pressed?: boolean;
  submit?: boolean;
  onClick?: () => void;
  children?: ComponentChildren;
}

export function Button(props: ButtonProps) {
  const { kind, icon, label, pending = false, children } = props;
  const isLocked = useSession().read_only && props.writes;
  const denial = useDenial(props.needs);
  const disabled = isLocked ? "The console is read-only." : (denial ?? props.disabled);
  return (
    <button
      type={props.submit ? "submit" : "button"}
      class={classes(
        "button",
        kind,
        props.small && "small",
        children == null && "square",
        (props.destroys ?? icon === "trash") && "destroys",
      )}
      disabled={Boolean(disabled)}
      title={typeof disabled === "string" ? disabled : label}
      aria-label={label}
      aria-pressed={props.pressed}
      aria-busy={pending}
      onClick={pending ? undefined : props.onClick}
    >
      {pending ? <span class="spinner" /> : icon && <Icon name={icon} />}
      {children}
    </button>
  );
}
