// Labelled form controls. Values are texts; the browser checks `required`, `min` and `max`.
import type { ComponentChildren, InputHTMLAttributes } from "preact";
import { useId } from "preact/hooks";
import { classes } from "../lib/format";
import { Icon, type IconName } from "./Icon";

interface FieldProps<Value = string> {
  label: string;
  hint?: ComponentChildren;
  /** Keeps the label for screen readers only. */
  hideLabel?: boolean;
  disabled?: boolean;
  value: Value;
  onChange: (value: Value) => void;
}

interface FrameProps extends Pick<FieldProps, "label" | "hint" | "hideLabel"> {
  children: (ids: { id: string; "aria-describedby"?: string }) => ComponentChildren;
}

function Frame({ label, hint, hideLabel, children }: FrameProps) {
  const id = useId();
  const hintId = hint ? `${id}-hint` : undefined;
  return (
    <div class="field">
      <label for={id} class={classes(hideLabel && "visually-hidden")}>
        {label}
      </label>
      {children({ id, "aria-describedby": hintId })}
      {hint && (
        <p id={hintId} class="field-hint">
          {hint}
        </p>
      )}
    </div>
  );
}

type InputProps = Pick<
  InputHTMLAttributes,
  "required" | "placeholder" | "min" | "max" | "step" | "pattern" | "autofocus" | "autocomplete"
>;

interface TextFieldProps extends FieldProps, InputProps {
  type?: "text" | "password" | "number" | "datetime-local";
  /** Offered while the user types. */
  suggestions?: readonly string[];
}

export function TextField(props: TextFieldProps) {
  const { label, hint, hideLabel, onChange, suggestions, type = "text", ...input } = props;
  return (
    <Frame label={label} hint={hint} hideLabel={hideLabel}>
      {(ids) => (
        <>
          <input
            autocomplete="off"
            spellcheck={false}
            {...ids}
            {...input}
            {...(type === "password" ? { type } : { type, list: suggestions && `${ids.id}-list` })}
            onInput={(event) => onChange(event.currentTarget.value)}
          />
          {suggestions && (
            <datalist id={`${ids.id}-list`}>
              {suggestions.map((text) => (
                <option key={text} value={text} />
              ))}
            </datalist>
          )}
        </>
      )}
    </Frame>
  );
}

interface TextAreaProps extends FieldProps, Pick<InputProps, "required" | "placeholder"> {
  rows?: number;
}

export function TextArea({ label, hint, hideLabel, onChange, rows = 6, ...area }: TextAreaProps) {
  return (
    <Frame label={label} hint={hint} hideLabel={hideLabel}>
      {(ids) => (
        <textarea
          {...ids}
          {...area}
          rows={rows}
          spellcheck={false}
          onInput={(event) => onChange(event.currentTarget.value)}
        />
      )}
    </Frame>
  );
}

interface ChoiceProps<Value extends string> extends FieldProps<Value> {
  options: readonly { value: Value; label: string; icon?: IconName }[];
}

export function Select<Value extends string>(props: ChoiceProps<Value>) {
  const { options, value, disabled, onChange } = props;
  return (
    <Frame label={props.label} hint={props.hint} hideLabel={props.hideLabel}>
      {(ids) => (
        <select
          {...ids}
          value={value}
          disabled={disabled}
          onChange={(event) => onChange(event.currentTarget.value as Value)}
        >
          {options.map((option) => (
            <option key={option.value} value={option.value}>
              {option.label}
            </option>
          ))}
        </select>
      )}
    </Frame>
  );
}

/** A few choices side by side, as radio buttons. An option with an icon shows only that. */
export function Segmented<Value extends string>(props: ChoiceProps<Value>) {
  const name = useId();
  return (
    <div class="segmented" role="radiogroup" aria-label={props.label}>
      {props.options.map(({ value, label, icon }) => (
        <label key={value} title={icon && label}>
          <input
            type="radio"
            name={name}
            aria-label={label}
            checked={value === props.value}
            disabled={props.disabled}
            onChange={() => props.onChange(value)}
          />
          {icon ? <Icon name={icon} /> : label}
        </label>
      ))}
    </div>
  );
}

export function Checkbox({ label, hint, value, disabled, onChange }: FieldProps<boolean>) {
  return (
    <div class="checkbox">
      <label>
        <input
          type="checkbox"
          checked={value}
          disabled={disabled}
          onChange={(event) => onChange(event.currentTarget.checked)}
        />
        {label}
      </label>
      {hint && <p class="field-hint">{hint}</p>}
    </div>
  );
}
