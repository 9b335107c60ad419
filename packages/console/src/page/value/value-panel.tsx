import { Download, Pencil, Plus, Upload } from 'lucide';
import { useMemo, useState } from 'preact/hooks';
import { count, escapeControls } from '../format.ts';
import { may } from '../app-shell/connection.ts';
import { Icon } from '../ui/icon.tsx';
import { ChildrenTable } from './children-table.tsx';
import { draftOf } from './drafts.ts';
import { DownloadButton, UploadButton } from './file-buttons.tsx';
import { indentJson } from './indent-json.ts';
import { HexView, TextEditor } from './lazy-views.ts';
import { MissingZnode } from './missing-znode.tsx';
import type { Proposal } from './review-dialog.tsx';
import { useDraft, type Editing } from './use-draft.ts';
import { decodeText, detectNewFormat, encodeText, jsonProblem, type Format } from './value-text.ts';
import type { Znode } from './conditional-writes.ts';

type View = Format | 'Children';

export interface ValuePanelProps {
  readonly path: string;
  readonly znode: Znode | undefined;
  readonly deletedAt: bigint | undefined;
  /** The page has written the znode, and has not read it since. */
  readonly isSaving: boolean;
  readonly valueBytesMax: number;
  readonly onReview: (proposal: Proposal, format: Format) => void;
}

/** The views that can show this znode, and the one that does. */
function selectView(
  path: string,
  znode: Znode | undefined,
  { draft, text, detected }: Editing,
  chosen: View | undefined,
) {
  const isParent = path === '/' || (znode?.stat.numChildren ?? 0) > 0;
  const views: readonly View[] = [
    ...(isParent ? (['Children'] as const) : []),
    ...(text === undefined ? [] : (['JSON', 'YAML', 'Text'] as const)),
    'Bytes',
  ];
  const fallback = isParent && text === '' && draft === undefined ? 'Children' : detected;
  return { views, view: views.find((view) => view === chosen) ?? fallback };
}

/** Why the last file or draft got no review. */
function useProblem(valueBytesMax: number) {
  const [problem, setProblem] = useState<string>();
  // The size comes first, because the review's syntax check takes seconds for a megabyte of YAML.
  const acceptSize = (bytes: number): boolean => {
    const sizes = `The new value has ${count(bytes)} bytes, and the cluster's limit is ${count(valueBytesMax)}.`;
    setProblem(bytes > valueBytesMax ? `${sizes} Nothing was written.` : undefined);
    return bytes <= valueBytesMax;
  };
  return { problem, setProblem, acceptSize };
}

/** The current value or the draft, with the controls to edit it. */
export function ValuePanel({ path, znode, deletedAt, isSaving, valueBytesMax, onReview }: ValuePanelProps) {
  const editing = useDraft(path, znode);
  const { draft, text, detected, edit } = editing;
  const [chosen, choose] = useState<View>();
  const { problem, setProblem, acceptSize } = useProblem(valueBytesMax);
  // If the draft of a new child has just been started, the user wants to type.
  const [focusRequests, setFocusRequests] = useState(draft?.text === '' && znode === undefined ? 1 : 0);
  const { views, view } = selectView(path, znode, editing, chosen);
  const invalidJson = useMemo(() => (view === 'JSON' && text ? jsonProblem(text) : undefined), [view, text]);
  const canEdit = may('write', path);
  const isMissing = znode === undefined && draft === undefined;
  const isTextView = view !== 'Children' && view !== 'Bytes';

  const startEditing = (): void => {
    if (isMissing) edit('');
    if (!isTextView) choose(detected === 'Bytes' ? 'Text' : detected);
    setFocusRequests(focusRequests + 1);
  };
  const review = (): void => {
    const current = draftOf(path);
    if (current === undefined || !canEdit) return;
    const data = znode === undefined && current.text === '' ? null : encodeText(current.text);
    if (!acceptSize(data?.length ?? 0)) return;
    onReview({ source: 'draft', data, baseMzxid: current.baseMzxid }, view === 'Children' ? detected : view);
  };
  const upload = (data: Uint8Array): void => {
    const own = detectNewFormat(path, decodeText(data));
    // A file gets the same syntax check as a text that is typed over the value.
    onReview({ source: 'file', data }, own !== 'Bytes' && (view === 'JSON' || view === 'YAML') ? view : own);
  };
  const isEditable = canEdit && !isMissing && (isTextView || draft !== undefined);
  return (
    <div class="value">
      <div class="toolbar">
        {!isMissing && <ViewSwitch views={views} view={view} onChoose={choose} />}
        {znode?.data && <DownloadButton path={path} data={znode.data} />}
        {canEdit && <UploadButton acceptSize={acceptSize} onLoad={upload} onProblem={setProblem} />}
        {canEdit && view === 'JSON' && !isMissing && (
          <button disabled={!text || invalidJson !== undefined} onClick={() => edit(indentJson(text!))}>
            Indent
          </button>
        )}
        {isEditable ? (
          <ReviewButton hasDraft={draft !== undefined} onClick={review} />
        ) : (
          <EditButton path={path} isMissing={isMissing} isText={text !== undefined} onClick={startEditing} />
        )}
      </div>
      <Notices problem={problem} draft={isSaving ? undefined : draft} znode={znode} />
      {canEdit && text === undefined && <NotText />}
      {isMissing ? (
        <MissingZnode path={path} deletedAt={deletedAt} />
      ) : view === 'Children' ? (
        <ChildrenTable path={path} total={znode!.stat.numChildren} />
      ) : view === 'Bytes' ? (
        <Bytes draftText={draft?.text} data={znode?.data ?? null} />
      ) : (
        <TextEditor
          text={text!}
          language={view}
          isReadOnly={!canEdit}
          focusRequests={focusRequests}
          onChange={edit}
          onSave={review}
        />
      )}
      {invalidJson !== undefined && <p class="notice">Not valid JSON: {escapeControls(invalidJson)}</p>}
      <DraftBar editing={editing} isEditable={isEditable} />
    </div>
  );
}

/** Is already shown before the first keystroke, so that typing does not resize the editor. */
function DraftBar({ editing, isEditable }: { readonly editing: Editing; readonly isEditable: boolean }) {
  const { draft, toggleDiscard } = editing;
  if (!isEditable && toggleDiscard === undefined) return null;
  return (
    <div class="draft-bar">
      {draft ? <b class="warn">Unsaved draft</b> : <span class="quiet">No unsaved changes</span>}
      {toggleDiscard && (
        <button class="small" onClick={toggleDiscard}>
          {draft ? 'Discard' : 'Undo discard'}
        </button>
      )}
    </div>
  );
}

function ViewSwitch(props: {
  readonly views: readonly View[];
  readonly view: View;
  readonly onChoose: (view: View) => void;
}) {
  return (
    <div class="segments" role="group" aria-label="Show as">
      {props.views.map((view) => (
        <button key={view} aria-pressed={view === props.view} onClick={() => props.onChoose(view)}>
          {view}
        </button>
      ))}
    </div>
  );
}

function ReviewButton({ hasDraft, onClick }: { readonly hasDraft: boolean; readonly onClick: () => void }) {
  // A disabled button would lose the focus after each save.
  return (
    <button class="primary" aria-disabled={!hasDraft} aria-keyshortcuts="Control+S" onClick={onClick}>
      Review and save
    </button>
  );
}

function EditButton(props: {
  readonly path: string;
  readonly isMissing: boolean;
  readonly isText: boolean;
  readonly onClick: () => void;
}) {
  if (!may('write', props.path)) return <span class="tag">Read-only</span>;
  if (!props.isText) return null;
  return (
    <button onClick={props.onClick}>
      <Icon of={props.isMissing ? Plus : Pencil} /> {props.isMissing ? 'Create' : 'Edit'}
    </button>
  );
}

const NotText = () => (
  <p class="notice not-text">
    This value is not UTF-8 text. To change it, use{' '}
    <span>
      <Icon of={Download} /> Download
    </span>{' '}
    and{' '}
    <span>
      <Icon of={Upload} /> Upload
    </span>
    .
  </p>
);

function Bytes({ draftText, data }: { readonly draftText: string | undefined; readonly data: Uint8Array | null }) {
  return <HexView data={useMemo(() => (draftText === undefined ? data : encodeText(draftText)), [draftText, data])} />;
}

interface NoticesProps {
  readonly problem: string | undefined;
  readonly draft: Editing['draft'];
  readonly znode: Znode | undefined;
}

function Notices({ problem, draft, znode }: NoticesProps) {
  return (
    <div role="alert">
      {problem !== undefined && <p class="notice">{problem}</p>}
      {draft && draft.baseMzxid !== znode?.stat.mzxid && (
        <p class="notice">
          This znode was {znode === undefined ? 'deleted' : 'changed'} after you started editing. Your draft is kept,
          and the review shows what saving it would change.
        </p>
      )}
      {draft?.isStored === false && (
        <p class="notice">This draft does not fit the browser's storage, so a reload would lose it.</p>
      )}
    </div>
  );
}
