/** The CodeMirror extensions that all views of a value share. */
import { json } from '@codemirror/lang-json';
import { yaml } from '@codemirror/lang-yaml';
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { searchKeymap } from '@codemirror/search';
import { EditorState, type Extension } from '@codemirror/state';
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from '@codemirror/view';
import { tags } from '@lezer/highlight';
import { escapeCharacter, INVISIBLE } from './hex-and-diff-text.ts';
import type { Format } from './value-text.ts';

const colors = HighlightStyle.define([
  { tag: [tags.propertyName, tags.definition(tags.propertyName)], color: 'var(--epoch-1)' },
  { tag: tags.string, color: 'var(--epoch-2)' },
  { tag: tags.number, color: 'var(--epoch-4)' },
  { tag: [tags.bool, tags.null, tags.keyword], color: 'var(--epoch-3)' },
  { tag: [tags.comment, tags.punctuation], color: 'var(--muted)' },
]);

/** The base themes of CodeMirror's packages have more specific selectors. */
const tint = (color: string, percent: number): string =>
  `color-mix(in srgb, var(${color}) ${percent}%, transparent) !important`;

const theme = EditorView.theme({
  '&': { height: '100%', maxHeight: 'var(--editor-height-max, none)', fontSize: '0.8125rem' },
  '&.cm-focused': { outline: 'none', boxShadow: 'inset 2px 0 var(--accent)' },
  '.cm-scroller': {
    overflow: 'auto',
    fontFamily: 'var(--mono)',
    lineHeight: '1.7',
    fontVariantLigatures: 'none',
    scrollbarWidth: 'thin',
  },
  '.cm-content': { padding: '12px 6px', caretColor: 'var(--ink) !important' },
  '.cm-gutters': { background: 'none', border: 'none', color: 'var(--muted)', paddingLeft: '10px' },
  '.cm-lineNumbers .cm-gutterElement': { paddingRight: '8px' },
  '.cm-specialChar': { color: 'var(--warn)', background: tint('--warn', 9), borderRadius: '3px' },
  '.cm-changedLine': { background: tint('--good', 7) },
  '.cm-changedText': { background: tint('--good', 22), borderRadius: '3px' },
  '.cm-deletedChunk': { background: tint('--alarm', 8) },
  '.cm-deletedChunk .cm-deletedText': { background: tint('--alarm', 20), borderRadius: '3px' },
  // Syntax colors have too little contrast on the tint.
  '.cm-changedText, .cm-changedText *': { color: 'var(--ink) !important' },
  // Color is not the only sign of an added or a removed line.
  '.cm-line, .cm-deletedLine': { position: 'relative' },
  '&.cm-merge-b .cm-line, .cm-deletedChunk': { paddingLeft: '2.5ch' },
  '.cm-changedLine::before, .cm-deletedLine::before': { position: 'absolute', color: 'var(--muted)' },
  '.cm-changedLine::before': { content: '"+"', left: '0.6ch' },
  '.cm-deletedLine::before': { content: '"-"', left: '-1.9ch' },
  '.cm-collapsedLines': { background: 'var(--soft) !important', color: 'var(--muted) !important' },
  // Few fonts have the default marks.
  '.cm-collapsedLines::before, .cm-collapsedLines::after': { display: 'none' },
  '.cm-searchMatch': { background: tint('--warn', 25) },
  '.cm-panels': { background: 'var(--soft)', color: 'var(--ink)', borderColor: 'var(--line)' },
  '.cm-button, .cm-textfield': {
    background: 'var(--panel) !important',
    color: 'var(--ink)',
    border: '1px solid var(--line)',
    borderRadius: '5px',
    fontSize: '90%',
  },
});

const specialCharacters = highlightSpecialChars({
  // CodeMirror's own list lacks some of the bidirectional marks.
  specialChars: INVISIBLE,
  render(code, description) {
    const element = document.createElement('span');
    element.className = 'cm-specialChar';
    element.textContent = escapeCharacter(String.fromCodePoint(code));
    if (description !== null) element.title = description;
    return element;
  },
});

export function formatExtension(format: Format): Extension {
  if (format === 'Bytes') return [];
  return [lineNumbers(), EditorView.lineWrapping, format === 'JSON' ? json() : format === 'YAML' ? yaml() : []];
}

/**
 * Creates a view in a shadow root of `host`. CodeMirror then uses a constructed style sheet, which
 * the content security policy allows, instead of a `style` element.
 */
export function createView(host: HTMLElement, doc: string, label: string, extensions: Extension): EditorView {
  const root = host.shadowRoot ?? host.attachShadow({ mode: 'open' });
  // All views share one style sheet. Firefox reuses the styles that it has computed for a removed
  // root with the same sheets, and so misses the rules that this view adds.
  root.adoptedStyleSheets = [new CSSStyleSheet()];
  const common = [
    theme,
    specialCharacters,
    syntaxHighlighting(colors),
    // By default, CodeMirror would turn every CR and CRLF into LF.
    EditorState.lineSeparator.of('\n'),
    EditorView.contentAttributes.of({ 'aria-label': label, tabindex: '0' }),
    keymap.of(searchKeymap),
  ];
  return new EditorView({ root, parent: root, state: EditorState.create({ doc, extensions: [extensions, common] }) });
}
