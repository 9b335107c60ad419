import { useMemo, useState } from 'preact/hooks';
import type { Draft } from './draft-store.ts';
import { draftOf, setDraft } from './drafts.ts';
import { decodeText, detectFormat, detectNewFormat, type Format } from './value-text.ts';
import type { Znode } from './conditional-writes.ts';

export interface Editing {
  readonly draft: ReturnType<typeof draftOf>;
  /** The text of the draft, or else of the value; undefined if that is not UTF-8. */
  readonly text: string | undefined;
  readonly detected: Format;
  readonly edit: (text: string) => void;
  /** Discards the draft, or brings back the one that was just discarded. */
  readonly toggleDiscard: (() => void) | undefined;
}

/** The text that the editor shows for a znode, and the ways to change it. */
export function useDraft(path: string, znode: Znode | undefined): Editing {
  const draft = draftOf(path);
  const [discarded, setDiscarded] = useState<Draft>();
  const stored = useMemo(() => decodeText(znode?.data ?? null), [znode?.data]);
  const text = draft?.text ?? stored;
  // The format does not change while the user types, unless there was no text before.
  const detected = useMemo(() => (stored ? detectFormat(path, stored) : detectNewFormat(path, text)), [stored || text]);
  const edit = (next: string): void => {
    const current = draftOf(path) ?? { baseMzxid: znode?.stat.mzxid };
    setDraft(path, znode !== undefined && next === stored ? undefined : { ...current, text: next });
    setDiscarded(undefined);
  };
  const toggleDiscard = (): void => {
    setDraft(path, draft === undefined ? discarded : undefined);
    setDiscarded(draft);
  };
  return { draft, text, detected, edit, toggleDiscard: (draft ?? discarded) && toggleDiscard };
}
