/** Editing rules that change no character but those that the user types or deletes. */
import { EditorSelection, EditorState, Transaction, type Extension, type StateCommand } from '@codemirror/state';

/**
 * Inserts the line end and the indentation of the current line. CodeMirror's own command also
 * deletes the white space after the cursor, which includes CR and the byte order mark.
 */
export const insertLineEnd: StateCommand = ({ state, dispatch }) => {
  if (state.readOnly) return false;
  const change = state.changeByRange(({ from, to }) => {
    const line = state.doc.lineAt(from);
    const indent = /^[ \t]*/.exec(line.text.slice(0, from - line.from))![0];
    const insert = `${line.text.endsWith('\r') ? '\r\n' : '\n'}${indent}`;
    return { changes: { from, to, insert }, range: EditorSelection.cursor(from + insert.length) };
  });
  dispatch(state.update(change, { scrollIntoView: true, userEvent: 'input' }));
  return true;
};

/**
 * In a text with mixed line ends, the end of a line lies between the CR and the LF. Text that is
 * inserted there goes before the CR, so that the line keeps its CRLF.
 */
export const keepCrlfTogether: Extension = EditorState.transactionFilter.of((transaction) => {
  const { startState } = transaction;
  const { empty, head } = startState.selection.main;
  const isInsideCrlf = empty && head > 0 && startState.sliceDoc(head - 1, head + 1) === '\r\n';
  if (!isInsideCrlf || !transaction.isUserEvent('input')) return transaction;
  const changes: { from: number; to: number; insert: string }[] = [];
  transaction.changes.iterChanges((from, to, _start, _end, text) =>
    changes.push({ from, to, insert: text.toString() }),
  );
  const [change] = changes;
  if (changes.length !== 1 || change!.from !== head || change!.to !== head) return transaction;
  return {
    changes: { from: head - 1, insert: change!.insert },
    selection: { anchor: head - 1 + change!.insert.length },
    scrollIntoView: true,
    userEvent: transaction.annotation(Transaction.userEvent)!,
  };
});
