/**
 * Parses YAML within limits. The `yaml` package has none of its own: it needs hundreds of bytes for
 * each token, more for each error or document, and a stack frame for each level.
 */
import { Composer, CST, Lexer, LineCounter, Parser, type Document, type ParseOptions, type SchemaOptions } from 'yaml';

/** Parsed YAML documents, and an index that maps offsets to line numbers. */
export interface YamlSyntax {
  /** Empty if the text exceeds a limit. After the first error or warning, others may be missing. */
  readonly documents: readonly Document.Parsed[];
  readonly lines: LineCounter;
  /** The limit that the text exceeds, and the line at which parsing stopped. */
  readonly excess?: { readonly reason: string; readonly line: number };
}

/** The parser's options, and the limit that depends on the kind of file. */
export interface YamlOptions extends Pick<ParseOptions, 'uniqueKeys'>, Pick<SchemaOptions, 'schema'> {
  /** Each key, value, comment, punctuation mark, line break and run of spaces is one token. */
  readonly tokensMax: number;
  /** Parsing stops once this many documents are complete. Default: no limit. */
  readonly documentsMax?: number;
}

type OnError = (source: unknown, code: string, message: string, isWarning?: boolean) => void;

const DEPTH_MAX = 100;
const TOKENS_PER_STEP = 1_000;

/** Parses incrementally, yielding regularly so that the caller can let the event loop run. */
export function* yamlSteps(text: string, options: YamlOptions): Generator<undefined, YamlSyntax> {
  const { tokensMax, documentsMax = Infinity, ...parseOptions } = options;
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
  let documentCount = 0;
  for (const lexeme of new Lexer().lex(text)) {
    const finished = [...parser.next(lexeme)];
    tokens.push(...finished);
    documentCount += finished.filter(({ type }) => type === 'document').length;
    if (documentCount >= documentsMax || finished.some(({ type }) => type === 'error')) break;
    // The document is at the bottom of the stack, and each open map or list is above it.
    if (CST.isCollection(parser.stack[DEPTH_MAX + 1])) return exceeded(`more than ${DEPTH_MAX} levels of nesting`);
    // The lexer puts this marker before each plain scalar.
    if (lexeme === CST.SCALAR) continue;
    if (++count > tokensMax) return exceeded(`more than ${tokensMax} YAML tokens`);
    if (count % TOKENS_PER_STEP === 0) yield;
  }
  tokens.push(...parser.end());
  const documents = [...composerOf(parseOptions).compose(tokens, true, text.length)];
  yield;
  return { documents, lines };
}

/**
 * Returns a composer that keeps only its first error and its first warning. It would create an
 * `Error` for each, and a single string can have thousands. No option replaces its private handler.
 */
function composerOf(options: ParseOptions & SchemaOptions): Composer {
  const composer = new Composer(options);
  const handler = composer as unknown as { onError: OnError };
  const { onError } = handler;
  const reported = new Set<boolean>();
  handler.onError = (source, code, message, isWarning = false) => {
    if (!reported.has(isWarning)) onError(source, code, message, isWarning);
    reported.add(isWarning);
  };
  return composer;
}

/** Runs `yamlSteps` to its end. */
export function parseYaml(text: string, options: YamlOptions): YamlSyntax {
  for (const steps = yamlSteps(text, options); ;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
