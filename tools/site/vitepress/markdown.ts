/** Makes VitePress render Markdown as GitHub does, so that the pages need no syntax of its own. */
import type { MarkdownOptions } from 'vitepress';
import { slugOf } from '../../tidy/doc-links.ts';
import { drawDiagram } from './diagram.ts';

type Renderer = Parameters<NonNullable<MarkdownOptions['config']>>[0];

const HTML_BLOCK = /^(?:<!--[^]*?-->|(?:<\/?details>|<summary>[^<\n]*<\/summary>)+)[ \t]*$/my;
const HTML_INLINE = /<br ?\/?>|<a id="[\w$-]+"><\/a>|<!--[^]*?-->/y;

/** About the number of characters in a line of a table, on a phone and on a desktop. */
const PHONE_LINE_LENGTH = 45;
const DESKTOP_LINE_LENGTH = 100;
/** The width that a column of sentences needs to be readable, and that of a cell's padding. */
const PROSE_COLUMN_LENGTH = 25;
const PADDING_LENGTH = 3;

export const markdown: MarkdownOptions = {
  html: false,
  // These would interpret text such as `{ token }` and `:id:`.
  attrs: false,
  emoji: false,
  anchor: { slugify: slugOf },
  config(md) {
    allowSomeHtml(md);
    drawDiagrams(md);
    escapeInterpolation(md);
    labelTableCells(md);
    openLabWithoutRouter(md);
  },
};

/** All other HTML, such as the placeholder `<path>`, stays text. */
function allowSomeHtml(md: Renderer): void {
  const matchAt = (pattern: RegExp, text: string, offset: number): string | undefined => {
    pattern.lastIndex = offset;
    return pattern.exec(text)?.[0];
  };
  md.block.ruler.before(
    'html_block',
    'allowed_html_block',
    (state, line, _endLine, silent) => {
      const html = matchAt(HTML_BLOCK, state.src, state.bMarks[line]!);
      if (html === undefined || silent) return html !== undefined;
      state.push('html_block', '', 0).content = `${html}\n`;
      state.line = line + html.split('\n').length;
      return true;
    },
    { alt: ['paragraph', 'blockquote'] },
  );
  md.inline.ruler.before('html_inline', 'allowed_html_inline', (state, silent) => {
    const html = matchAt(HTML_INLINE, state.src, state.pos);
    if (html === undefined) return false;
    if (!silent) state.push('html_inline', '', 0).content = html;
    state.pos += html.length;
    return true;
  });
}

/** A wide diagram scrolls on a phone, and `tabindex` lets a keyboard scroll it too. */
function drawDiagrams(md: Renderer): void {
  md.core.ruler.push('draw_diagrams', ({ tokens }) => {
    for (const token of tokens.filter(({ type, info }) => type === 'fence' && info === 'mermaid')) {
      const { svg, width, label } = drawDiagram(token.content);
      const attributes = `role="img" aria-label="${md.utils.escapeHtml(label)}" tabindex="0" style="--width: ${width}px"`;
      token.type = 'html_block';
      token.content = `<div v-pre class="diagram" ${attributes}>${svg}</div>\n`;
    }
  });
}

/** A page is compiled as a Vue template, which would evaluate `{{ x }}`. */
function escapeInterpolation(md: Renderer): void {
  const render = md.renderer.renderInline.bind(md.renderer);
  md.renderer.renderInline = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
}

/** If a table does not fit, the stylesheet shows each row as a block with labelled lines. */
function labelTableCells(md: Renderer): void {
  md.core.ruler.push('label_table_cells', ({ tokens }) => {
    let table = tokens[0];
    let rows: string[][] = [];
    for (const [index, token] of tokens.entries()) {
      if (token.type === 'table_open') [table, rows] = [token, []];
      else if (token.type === 'tr_open') rows.push([]);
      else if (token.type === 'table_close') table?.attrSet('class', layoutOf(rows));
      else if (token.type === 'th_open' || token.type === 'td_open') {
        const [labels = [], row = []] = [rows[0], rows.at(-1)];
        const label = labels[row.length];
        // A row with two cells is a term and its description, which need no labels.
        if (label && labels.length > 2 && row.length > 0) token.attrSet('data-label', label);
        const parts = (tokens[index + 1]?.children ?? []).filter(({ type }) => type !== 'html_inline');
        row.push(parts.map(({ content }) => content).join(''));
      }
    }
  });
}

function layoutOf(rows: readonly (readonly string[])[]): 'blocks' | 'blocks-on-phone' | 'grid' {
  const longest = (texts: readonly string[]): number => Math.max(...texts.map(({ length }) => length));
  const columns = rows[0]!.map((_, index) => rows.map((row) => row[index] ?? ''));
  const widthOf = (lengthOf: (cells: string[]) => number): number =>
    columns.reduce((sum, cells) => sum + lengthOf(cells) + PADDING_LENGTH, 0);
  const isProse = (cells: readonly string[]): boolean => longest(cells) > DESKTOP_LINE_LENGTH;
  const wrappedWidth = widthOf((cells) =>
    Math.max(longest(cells.join(' ').split(/[ -]/)), isProse(cells) ? PROSE_COLUMN_LENGTH : 0),
  );
  // Figures are easier to compare in columns, even if the table has to scroll.
  if (wrappedWidth > DESKTOP_LINE_LENGTH && columns.some(isProse)) return 'blocks';
  return widthOf(longest) > PHONE_LINE_LENGTH ? 'blocks-on-phone' : 'grid';
}

/** The lab is not a VitePress page, and the router leaves links with a target to the browser. */
function openLabWithoutRouter(md: Renderer): void {
  md.core.ruler.push('open_lab', ({ tokens }) => {
    for (const token of tokens.flatMap(({ children }) => children ?? []))
      if (token.attrGet('href') === '/lab/index.html') token.attrSet('target', '_self');
  });
}
