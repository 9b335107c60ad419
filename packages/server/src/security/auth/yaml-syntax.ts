import { Composer, Lexer, LineCounter, Parser, type CST, type Document } from 'yaml';

/** Parsed YAML documents, and an index that maps offsets to line numbers. */
export interface YamlSyntax {
  readonly documents: readonly Document.Parsed[];
  readonly lines: LineCounter;
}

const LEXEMES_PER_STEP = 1_000;

/**
 * Parses YAML incrementally, yielding regularly so that the caller can let the event loop run. All
 * scalars stay strings.
 */
export function* yamlSteps(text: string): Generator<undefined, YamlSyntax> {
  const lines = new LineCounter();
  lines.addNewLine(0);
  const parser = new Parser(lines.addNewLine);
  const tokens: CST.Token[] = [];
  let count = 0;
  for (const lexeme of new Lexer().lex(text)) {
    tokens.push(...parser.next(lexeme));
    if (++count % LEXEMES_PER_STEP === 0) yield;
  }
  tokens.push(...parser.end());
  const documents = [...new Composer({ schema: 'failsafe', uniqueKeys: false }).compose(tokens, true, text.length)];
  yield;
  return { documents, lines };
}
