import type { CreateSettings } from './conditional-writes.ts';

export interface CreateForm {
  readonly mode: CreateSettings['mode'];
  readonly ttl: string;
  readonly sequential: boolean;
}

const MODES = [
  ['persistent', 'Persistent', 'It exists until it is deleted.'],
  ['container', 'Container', 'It is deleted soon after its last child is deleted.'],
  ['ttl', 'TTL', 'It is deleted when it has no children and has not been set for this long.'],
] as const;

interface CreateFieldsProps {
  readonly form: CreateForm;
  readonly isTtlInvalid: boolean;
  readonly onChange: (form: CreateForm) => void;
}

/** The mode of a new znode. */
export function CreateFields({ form, isTtlInvalid, onChange }: CreateFieldsProps) {
  return (
    <fieldset class="create-fields" aria-label="Mode">
      {MODES.map(([mode, label]) => (
        <label key={mode} class="check">
          <input type="radio" name="mode" checked={form.mode === mode} onChange={() => onChange({ ...form, mode })} />
          {label}
        </label>
      ))}
      {form.mode === 'ttl' && (
        <input
          aria-label="Time to live"
          aria-invalid={isTtlInvalid}
          aria-describedby="mode-help"
          value={form.ttl}
          onInput={(event) => onChange({ ...form, ttl: event.currentTarget.value })}
        />
      )}
      {form.mode !== 'container' && (
        <label class="check">
          <input
            type="checkbox"
            checked={form.sequential}
            onChange={() => onChange({ ...form, sequential: !form.sequential })}
          />
          Append a sequence number
        </label>
      )}
      <small id="mode-help" class={isTtlInvalid ? 'bad' : ''}>
        {isTtlInvalid
          ? 'Enter a number with a unit, such as 30s, 5m, 2h or 7d.'
          : MODES.find(([mode]) => mode === form.mode)![2]}
      </small>
    </fieldset>
  );
}
