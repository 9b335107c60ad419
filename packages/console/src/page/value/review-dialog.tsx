import type { Stat } from '@zkl/client-sdk/web';
import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { findSyntaxProblem } from '../../syntax.ts';
import { escapeControls, messageOf, plural } from '../format.ts';
import type { Polled } from '../app-shell/poll-while-visible.ts';
import { client } from '../app-shell/connection.ts';
import { ConfirmDialog } from '../ui/confirm-dialog.tsx';
import { createCommand, setCommand } from './equivalent-commands.ts';
import { CreateFields, type CreateForm } from './create-fields.tsx';
import { draftOf, markSent } from './drafts.ts';
import { DiffView } from './editor.tsx';
import { parseTtl } from './form-numbers.ts';
import { useMissingParents } from './missing-znode.tsx';
import { decodeText, equalData, type Format } from './value-text.ts';
import { createZnode, isSameWrite, replaceValue, type CreateSettings, type Znode } from './conditional-writes.ts';

/** A value that the user wants to write. */
export type Proposal = { readonly data: Uint8Array | null } & (
  | { readonly source: 'draft'; readonly baseMzxid: bigint | undefined }
  | { readonly source: 'file' }
  | { readonly source: 'history'; readonly zxid: bigint | undefined; readonly stat: Stat | undefined }
);

export interface ReviewDialogProps {
  readonly path: string;
  /** The znode as it was last read; undefined if it does not exist. */
  readonly znode: Znode | undefined;
  readonly proposal: Proposal;
  readonly format: Format;
  /** The text of the unsaved draft, which the write saves or replaces. */
  readonly draftText: string | undefined;
  /** The path differs from the dialog's for a sequential znode. */
  readonly onWritten: (path: string) => void;
  readonly onClose: () => void;
}

const sizeOf = (data: Uint8Array | null): string => (data === null ? 'null data' : plural(data.length, 'byte'));

const PROBLEMS = {
  conflict: 'This attempt wrote nothing, because the znode changed after this diff was made.',
  unknown:
    'The outcome is unknown: the write may have been applied, or may still be. ' +
    'You can try again, because it cannot be applied twice.',
  unknownSequential:
    'The outcome is unknown: the znode may have been created, or may still be. ' +
    'Look for it in the tree first, because another attempt could create a second one.',
} as const;

/** Resolves with the path of the written znode, or throws an error for the user. */
async function write(
  path: string,
  reviewed: Znode | undefined,
  data: Uint8Array | null,
  settings: CreateSettings,
): Promise<string> {
  const outcome =
    reviewed === undefined
      ? await createZnode(client.value, path, data, settings)
      : await replaceValue(client.value, path, reviewed, data);
  if (outcome.kind !== 'done') throw new Error(PROBLEMS[settings.sequential ? 'unknownSequential' : outcome.kind]);
  return outcome.path;
}

/** The base of a draft advances during its review if the page's previous save arrives only then. */
const undoesChange = (path: string, proposal: Proposal, { stat }: Znode): boolean =>
  proposal.source === 'draft' && ![proposal.baseMzxid, draftOf(path)?.baseMzxid].includes(stat.mzxid);

function verbOf({ source }: Proposal, reviewed: Znode | undefined, isOverwrite: boolean): string {
  if (source === 'history') return reviewed === undefined ? 'Restore' : 'Revert';
  if (reviewed === undefined) return 'Create';
  return isOverwrite ? 'Overwrite' : 'Save';
}

function commandOf(path: string, reviewed: Znode | undefined, proposal: Proposal, settings: CreateSettings): string {
  if (reviewed === undefined) return createCommand(path, proposal.data, settings);
  return setCommand(
    path,
    proposal.data,
    reviewed.stat.mzxid,
    proposal.source === 'history' ? proposal.zxid : undefined,
  );
}

/** Shows the diff of a write, and writes only over the state that the diff shows. */
export function ReviewDialog({ path, znode, proposal, format, draftText, onWritten, onClose }: ReviewDialogProps) {
  // The diff changes only on request, so that it cannot change just before a click.
  const [reviewed, setReviewed] = useState(znode);
  const [form, setForm] = useState<CreateForm>({ mode: 'persistent', ttl: '1h', sequential: false });
  const [phase, setPhase] = useState<'review' | 'writing' | 'failed'>('review');
  const { data } = proposal;
  const ttlMs = form.mode === 'ttl' ? parseTtl(form.ttl) : undefined;
  const sequential = reviewed === undefined && form.sequential && form.mode !== 'container';
  const missing = useMissingParents(path);
  const parents = missing.value ?? [];
  // The write and its command depend on the missing parents.
  const isIncomplete = reviewed === undefined && missing.value === undefined;
  const settings: CreateSettings = { mode: form.mode, ttlMs, sequential, parents };
  const isTtlInvalid = reviewed === undefined && form.mode === 'ttl' && ttlMs === undefined;
  const isOutdated = phase !== 'writing' && !isSameWrite(znode?.stat, reviewed?.stat);
  const isStored = phase !== 'writing' && znode !== undefined && equalData(znode.data, data);
  const isOverwrite = reviewed !== undefined && undoesChange(path, proposal, reviewed);
  const problem = useMemo(
    () =>
      (format === 'JSON' || format === 'YAML') && data ? findSyntaxProblem(format, decodeText(data) ?? '') : undefined,
    [data],
  );
  // A write whose outcome was unknown has been applied after all.
  useLayoutEffect(() => {
    if (phase !== 'failed' || !isOutdated || !isStored) return;
    onWritten(path);
    onClose();
  });
  const confirm = async (): Promise<void> => {
    setPhase('writing');
    if (proposal.source === 'draft') markSent(path, decodeText(data));
    try {
      onWritten(await write(path, reviewed, data, settings));
    } catch (error) {
      setPhase('failed');
      throw error;
    }
  };
  const verb = verbOf(proposal, reviewed, isOverwrite);
  const target = proposal.source === 'history' ? ` to version ${proposal.stat?.version}` : '';
  return (
    <ConfirmDialog
      title={`${verb} ${escapeControls(path)}${target}`}
      verb={problem === undefined ? verb : `${verb} anyway`}
      command={isIncomplete ? undefined : commandOf(path, reviewed, proposal, settings)}
      isWide
      isDanger={isOverwrite}
      isDisabled={isIncomplete || isTtlInvalid || isOutdated}
      onConfirm={confirm}
      onClose={onClose}
    >
      <Summary reviewed={reviewed} data={data} />
      {reviewed === undefined && (
        <Creation missing={missing} restored={proposal.source === 'history' ? proposal.stat : undefined} />
      )}
      {isStored && <p class="notice">The znode already has this value.</p>}
      {isOutdated && <Outdated isDeleted={znode === undefined} onUpdate={() => setReviewed(znode)} />}
      {isOverwrite && !isOutdated && (
        <p class="notice">The znode has changed since you started editing. This write undoes that change.</p>
      )}
      {proposal.source !== 'draft' && draftText && <p class="notice">This write discards your unsaved draft.</p>}
      {problem !== undefined && (
        <p class="notice">
          The new value is not valid {format}, in line {problem.line}: {escapeControls(problem.reason)}
        </p>
      )}
      {(reviewed !== undefined || data !== null) && (
        <DiffView before={reviewed?.data ?? null} after={data} format={format} />
      )}
      {reviewed === undefined && <CreateFields form={form} isTtlInvalid={isTtlInvalid} onChange={setForm} />}
    </ConfirmDialog>
  );
}

function Summary({ reviewed, data }: { readonly reviewed: Znode | undefined; readonly data: Uint8Array | null }) {
  return (
    <p class="quiet">
      {reviewed === undefined
        ? `Creates the znode with ${sizeOf(data)}.`
        : `Replaces version ${reviewed.stat.version} (${sizeOf(reviewed.data)}) with ${sizeOf(data)}.`}
    </p>
  );
}

function Creation({
  missing,
  restored,
}: {
  readonly missing: Polled<readonly string[]>;
  readonly restored: Stat | undefined;
}) {
  const { value: parents = [], error } = missing;
  return (
    <>
      {error !== undefined && <p class="notice">The parents could not be read: {messageOf(error)}</p>}
      {parents.length > 0 && (
        <div>
          <p>Also creates {plural(parents.length, 'missing parent')}, without data:</p>
          <ul class="parents">
            {parents.map((parent) => (
              <li key={parent} class="path">
                {escapeControls(parent)}
              </li>
            ))}
          </ul>
        </div>
      )}
      {restored && <p class="quiet">Only the value is restored: the znode will have no quota and no ACL.</p>}
      {restored && restored.ephemeralOwner !== 0n && (
        <p class="notice">This znode was ephemeral. The restored one is not, so no session's end will delete it.</p>
      )}
    </>
  );
}

function Outdated({ isDeleted, onUpdate }: { readonly isDeleted: boolean; readonly onUpdate: () => void }) {
  return (
    <p class="notice with-action" role="alert">
      <span>The znode was {isDeleted ? 'deleted' : 'changed'} after this diff was made.</span>
      <button type="button" onClick={onUpdate}>
        Update the diff
      </button>
    </p>
  );
}
