/** Makes HTML of a page of Markdown. */
import { Marked } from 'marked';
import { anchorsOf } from '../tidy/doc-links.js';

/** The HTML that pages may have. All else, such as `<name>` in a sentence, stays text. */
const MARKUP = /(<\/?(?:details|summary|br)>|<!--[^]*?-->)/;

export function escapeHtml(text: string): string {
  return text.replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);
}

/** @param resolve - Gives the address on the site for a relative link of this page. */
export function renderMarkdown(text: string, resolve: (target: string) => string): string {
  const anchors = [...anchorsOf(text)];
  const marked = new Marked({
    renderer: {
      heading({ tokens, depth }) {
        return `<h${depth} id="${anchors.shift() ?? ''}">${this.parser.parseInline(tokens)}</h${depth}>\n`;
      },
      html: (token) =>
        token.text
          .split(MARKUP)
          .map((part, index) => (index % 2 === 1 ? part : escapeHtml(part)))
          .join(''),
    },
  });
  const tokens = marked.lexer(text);
  void marked.walkTokens(tokens, (token) => {
    if (token.type !== 'link' && token.type !== 'image') return;
    const target = token.href as string;
    if (!/^(?:[a-z]+:|#)/.test(target)) token.href = resolve(target);
  });
  return marked.parser(tokens);
}
