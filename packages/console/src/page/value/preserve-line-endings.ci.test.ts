import { EditorState } from '@codemirror/state';
import { describe, expect, it } from 'vitest';
import { insertLineEnd, keepCrlfTogether } from './preserve-line-endings.ts';

/** `|` marks the cursor. */
function stateOf(marked: string): EditorState {
  const extensions = [EditorState.lineSeparator.of('\n'), keepCrlfTogether];
  return EditorState.create({ doc: marked.replace('|', ''), selection: { anchor: marked.indexOf('|') }, extensions });
}

function marked(state: EditorState): string {
  const { head } = state.selection.main;
  return `${state.sliceDoc(0, head)}|${state.sliceDoc(head)}`;
}

describe('editing', () => {
  it.each([
    ['  a|  b', '  a\n  |  b'],
    ['|\ufeffa', '\n|\ufeffa'],
    ['\ta|\r\nb\n', '\ta\r\n\t|\r\nb\n'],
    ['a\r|\nb\n', 'a\r\n|\r\nb\n'],
  ])('Enter in %j deletes nothing', (before, after) => {
    let state = stateOf(before);
    insertLineEnd({ state, dispatch: (transaction) => (state = transaction.state) });
    expect(marked(state)).toBe(after);
  });

  it.each([
    ['a\r|\nb\n', 'ax|\r\nb\n'],
    ['a\r|b\n', 'a\rx|b\n'],
  ])('typing in %j splits no CRLF', (before, after) => {
    const state = stateOf(before);
    expect(marked(state.update(state.replaceSelection('x'), { userEvent: 'input.type' }).state)).toBe(after);
  });
});
