/** Draws the Mermaid diagrams of the pages at build time, so that a browser needs no script. */
import { renderMermaidSVG } from 'beautiful-mermaid';

const TEXT_ALTERNATIVE = /^acc(?:Title|Descr): */;
/** Each supported statement draws exactly one of these. */
const DRAWN_ELEMENT = /class="(?:actor|message|note|edge)"/g;

export interface Diagram {
  /** It has no styles: `site.css` sets its colours for the light and the dark theme. */
  readonly svg: string;
  readonly width: number;
  /** The text alternative, from `accTitle` and `accDescr`. */
  readonly label: string;
}

/** @throws If the diagram has no text alternative, or a statement that cannot be drawn. */
export function drawDiagram(source: string): Diagram {
  const [kind, ...lines] = source.trim().split(/\s*\n\s*/);
  const texts = lines.filter((line) => TEXT_ALTERNATIVE.test(line));
  if (texts.length !== 2) throw new Error(`A diagram needs an accTitle and an accDescr:\n${source}`);
  const statements = lines.filter((line) => !texts.includes(line));
  const svg = renderMermaidSVG([kind, ...statements].join('\n'), { padding: 16 });

  // The library skips what it does not understand. On GitHub, `;` and `#` cut a statement short.
  if (svg.match(DRAWN_ELEMENT)?.length !== statements.length || /[;#]/.test(source))
    throw new Error(`A diagram has an unsupported statement. See "Write a page" in docs/internals/lab.md:\n${source}`);

  return {
    // The library's styles would load a font from another host.
    svg: svg.replace(/<style>[^]*?<\/style>/, '').replace(/ style="[^"]*"/, ''),
    width: Math.ceil(Number(/ width="([\d.]+)"/.exec(svg)?.[1])),
    label: texts.map((line) => line.replace(TEXT_ALTERNATIVE, '')).join('. '),
  };
}
