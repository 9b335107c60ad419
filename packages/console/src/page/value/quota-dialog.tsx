import type { Quota } from '@zkl/client-sdk/web';
import { useState } from 'preact/hooks';
import { escapeControls } from '../format.ts';
import { client } from '../app-shell/connection.ts';
import { ConfirmDialog } from '../ui/confirm-dialog.tsx';
import { quotaCommand } from './equivalent-commands.ts';
import { parseQuota } from './form-numbers.ts';

const LIMITS = [
  ['countSoft', 'Znodes, soft limit'],
  ['countHard', 'Znodes, hard limit'],
  ['bytesSoft', 'Bytes, soft limit'],
  ['bytesHard', 'Bytes, hard limit'],
] as const;

type Fields = Record<keyof Quota, string>;

const fieldsOf = (quota: Quota | null | undefined): Fields =>
  Object.fromEntries(LIMITS.map(([limit]) => [limit, String(quota?.[limit] ?? '')])) as Fields;
const isSame = (a: Quota | null | undefined, b: Quota | null | undefined): boolean =>
  LIMITS.every(([limit]) => a?.[limit] === b?.[limit]);

/** Why the form cannot be saved. A soft limit above the hard one would never be reached. */
function problemOf(quota: Quota | null | undefined): string | undefined {
  if (quota === undefined) return 'Enter whole numbers without separators or units, such as 1000000.';
  const { countSoft = 0, countHard = Infinity, bytesSoft = 0, bytesHard = Infinity } = quota ?? {};
  return countSoft > countHard || bytesSoft > bytesHard ? 'A soft limit must not exceed its hard limit.' : undefined;
}

export interface QuotaDialogProps {
  readonly path: string;
  readonly quota: Quota | undefined;
  readonly onSaved: () => void;
  readonly onClose: () => void;
}

export function QuotaDialog({ path, quota, onSaved, onClose }: QuotaDialogProps) {
  const [reviewed] = useState(quota);
  const [fields, setFields] = useState(() => fieldsOf(quota));
  const next = parseQuota(fields);
  const problem = problemOf(next);
  const isReady = problem === undefined && !isSame(next, reviewed);
  const save = async (): Promise<void> => {
    // A quota has no version, so a change between this read and the write cannot be detected.
    const current = (await client.value.quota(path)).quota;
    if (!isSame(current, reviewed) && !isSame(current, next))
      throw new Error(
        'Nothing was written, because the quota changed after this dialog opened. Cancel, and review it.',
      );
    await client.value.setQuota(path, next ?? null);
    onSaved();
  };
  return (
    <ConfirmDialog
      title={`Quota of ${escapeControls(path)}`}
      verb={next === null && reviewed !== undefined ? 'Remove quota' : 'Save'}
      command={isReady ? quotaCommand(path, next ?? null) : undefined}
      isDisabled={!isReady}
      onConfirm={save}
      onClose={onClose}
    >
      <p class="quiet">
        Limits this znode and all below it. A write that exceeds a hard limit is rejected, and a soft limit only logs a
        warning. An empty field sets no limit.
      </p>
      <div class="quota-fields">
        {LIMITS.map(([limit, label]) => (
          <label key={limit} class="field">
            {label}
            <input
              inputMode="numeric"
              autocomplete="off"
              value={fields[limit]}
              onInput={(event) => setFields({ ...fields, [limit]: event.currentTarget.value })}
            />
          </label>
        ))}
      </div>
      <p class="bad" role="alert">
        {problem}
      </p>
    </ConfirmDialog>
  );
}
