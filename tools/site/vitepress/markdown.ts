/** Makes VitePress render Markdown as GitHub does, so that the pages need no syntax of its own. */
import type { MarkdownOptions } from 'vitepress';
import { slugOf } from '../../tidy/doc-links.js';

type Renderer = Parameters<NonNullable<MarkdownOptions['config']>>[0];

const HTML_BLOCK = /^(?:<!--[^]*?-->|(?:<\/?details>|<summary>[^<\n]*<\/summary>)+)[ \t]*$/my;
const HTML_INLINE = /<br ?\/?>|<a id="[\w$-]+"><\/a>|<!--[^]*?-->/y;

/** Tables with more columns hold figures, which are easier to compare if the table scrolls. */
const STACKED_COLUMNS_MAX = 5;
/** About the number of characters that fit into one line on a phone. */
const PHONE_LINE_LENGTH = 45;

export const markdown: MarkdownOptions = {
  html: false,
  // These would interpret text such as `{ token }` and `:id:`.
  attrs: false,
  emoji: false,
  anchor: { slugify: slugOf },
  config(md) {
    allowSomeHtml(md);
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

/** A page is compiled as a Vue template, which would evaluate `{{ x }}`. */
function escapeInterpolation(md: Renderer): void {
  const render = md.renderer.renderInline.bind(md.renderer);
  md.renderer.renderInline = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
}

/** On a phone, the stylesheet shows each row of a wide table as a block with labelled lines. */
function labelTableCells(md: Renderer): void {
  md.core.ruler.push('label_table_cells', ({ tokens }) => {
    const textAfter = (index: number): string =>
      (tokens[index + 1]?.children ?? []).map(({ type, content }) => (type === 'html_inline' ? '' : content)).join('');
    let table = tokens[0];
    let labels: string[] = [];
    let row: string[] = [];
    for (const [index, token] of tokens.entries()) {
      if (token.type === 'table_open') [table, labels] = [token, []];
      else if (token.type === 'th_open') labels.push(textAfter(index));
      else if (token.type === 'tr_open') row = [];
      else if (token.type === 'td_open') {
        if (row.length > 0 && labels.length > 2 && labels[row.length]) token.attrSet('data-label', labels[row.length]!);
        row.push(textAfter(index));
        if (labels.length > STACKED_COLUMNS_MAX) table?.attrSet('class', 'figures');
        else if (row.join('').length > PHONE_LINE_LENGTH) table?.attrSet('class', 'stacked');
      }
    }
  });
}

/** The lab is not a VitePress page, and the router leaves links with a target to the browser. */
function openLabWithoutRouter(md: Renderer): void {
  md.core.ruler.push('open_lab', ({ tokens }) => {
    for (const token of tokens.flatMap(({ children }) => children ?? []))
      if (token.attrGet('href') === '/lab/index.html') token.attrSet('target', '_self');
  });
}
