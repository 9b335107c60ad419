import type { CommandSpec } from '../framework/command.ts';
import { findCandidates, type Sources } from '../completion/find-candidates.ts';
import { roleOf } from '../completion/word-role.ts';
import { continueWord, splitAtCursor } from '../input/split-words.ts';

/** The result for readline: the candidates, and the suffix of the line that they replace. */
export type Completion = [candidates: string[], replaced: string];

/** Completes the last word of a line in zkl's own shell. */
export async function complete(table: readonly CommandSpec[], line: string, sources: Sources): Promise<Completion> {
  const { before, current, open } = splitAtCursor(line);
  const role = roleOf(
    table,
    before.map(({ text }) => text),
    current.text,
    'shell',
  );
  const typed = line.slice(current.start);
  const candidates = (await findCandidates(role, current.text, sources)).map(({ text, isPartial }) => {
    const rest = continueWord(text.slice(current.text.length), open, /[ '"\\#]/g);
    return `${typed}${rest}${isPartial ? '' : ' '}`;
  });
  return [candidates, typed];
}
