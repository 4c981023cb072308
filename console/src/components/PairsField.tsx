// An editable list of names with values, such as headers or settings.
import { Button } from "./Button";
import { TextField } from "./Fields";

export interface Pair {
  key: string;
  value: string;
}

interface PairsFieldProps {
  /** The noun for a pair, such as "Header". */
  noun: string;
  /** Names to offer. */
  suggestions?: readonly string[];
  pairs: Pair[];
  onChange: (pairs: Pair[]) => void;
}

export function PairsField({ noun, suggestions, pairs, onChange }: PairsFieldProps) {
  const change = (index: number, part: Partial<Pair>) =>
    onChange(pairs.map((pair, at) => (at === index ? { ...pair, ...part } : pair)));
  return (
    <div class="field pairs">
      {pairs.length > 0 && <span class="field-label">{noun}s</span>}
      {pairs.map(({ key, value }, index) => (
        <div key={index} class="field-row">
          <TextField
            label={`${noun} ${index + 1} name`}
            hideLabel
            required
            placeholder="Name"
            suggestions={suggestions}
            value={key}
            onChange={(text) => change(index, { key: text })}
          />
          <TextField
            label={`${noun} ${index + 1} value`}
            hideLabel
            placeholder="Value"
            value={value}
            onChange={(text) => change(index, { value: text })}
          />
          <Button
            kind="ghost"
            icon="close"
            label={`Remove ${noun.toLowerCase()} ${index + 1}`}
            onClick={() => onChange(pairs.filter((_, at) => at !== index))}
          />
        </div>
      ))}
      <Button small icon="plus" onClick={() => onChange([...pairs, { key: "", value: "" }])}>
        Add {noun.toLowerCase()}
      </Button>
    </div>
  );
}
