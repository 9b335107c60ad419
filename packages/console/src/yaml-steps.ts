/**
 * Parses YAML within limits. The `yaml` package has none of its own: it needs hundreds of bytes for
 * each token, and a stack frame for each level.
 */
import { Composer, CST, Lexer, LineCounter, Parser, type Document, type ParseOptions, type SchemaOptions } from 'yaml';

/** Parsed YAML documents, and an index that maps offsets to line numbers. */
export interface YamlSyntax {
  /** Empty if the text exceeds a limit. */
  readonly documents: readonly Document.Parsed[];
  readonly lines: LineCounter;
  /** The limit that the text exceeds, and the line at which parsing stopped. */
  readonly excess?: { readonly reason: string; readonly line: number };
}

/** The parser's options, and the limit that depends on the kind of file. */
export interface YamlOptions extends Pick<ParseOptions, 'uniqueKeys'>, Pick<SchemaOptions, 'schema'> {
  /** Each key, value, comment, punctuation mark, line break and run of spaces is one token. */
  readonly tokensMax: number;
}

const DEPTH_MAX = 100;
const TOKENS_PER_STEP = 1_000;

/** Parses incrementally, yielding regularly so that the caller can let the event loop run. */
export function* yamlSteps(text: string, { tokensMax, ...options }: YamlOptions): Generator<undefined, YamlSyntax> {
  const lines = new LineCounter();
  lines.addNewLine(0);
  const parser = new Parser(lines.addNewLine);
  const exceeded = (reason: string): YamlSyntax => ({
    documents: [],
    lines,
    excess: { reason, line: lines.linePos(parser.offset).line },
  });
  const tokens: CST.Token[] = [];
  let count = 0;
  for (const lexeme of new Lexer().lex(text)) {
    tokens.push(...parser.next(lexeme));
    // The document is at the bottom of the stack, and each open map or list is above it.
    if (CST.isCollection(parser.stack[DEPTH_MAX + 1])) return exceeded(`more than ${DEPTH_MAX} levels of nesting`);
    // The lexer puts this marker before each plain scalar.
    if (lexeme === CST.SCALAR) continue;
    if (++count > tokensMax) return exceeded(`more than ${tokensMax} YAML tokens`);
    if (count % TOKENS_PER_STEP === 0) yield;
  }
  tokens.push(...parser.end());
  const documents = [...new Composer(options).compose(tokens, true, text.length)];
  yield;
  return { documents, lines };
}

/** Runs `yamlSteps` to its end. */
export function parseYaml(text: string, options: YamlOptions): YamlSyntax {
  for (const steps = yamlSteps(text, options); ;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
