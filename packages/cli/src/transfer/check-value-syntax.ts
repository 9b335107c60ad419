import { decodeText } from '../base/decode-text.ts';

/** Describes the syntax error of a value, if it has one. */
export type SyntaxCheck = (path: string, data: Uint8Array | string, isQuiet?: boolean) => string | undefined;

/** Whether the name of a znode or a file says that its value is JSON or YAML. */
export function hasSyntax(path: string): boolean {
  return /\.(?:json|ya?ml)$/i.test(path);
}

/** Loads the parsers, which most commands do not need. With `isQuiet`, the check quotes nothing. */
export async function loadSyntaxCheck(): Promise<SyntaxCheck> {
  const { findSyntaxProblem } = await import('@zkl/console/syntax');
  return (path, data, isQuiet = false) => {
    if (!hasSyntax(path)) return undefined;
    const language = /\.json$/i.test(path) ? 'JSON' : 'YAML';
    const text = typeof data === 'string' ? data : decodeText(data);
    const problem =
      text === undefined ? { reason: 'It is not UTF-8', line: undefined } : findSyntaxProblem(language, text);
    if (problem === undefined) return undefined;
    const line = problem.line === undefined ? '' : `, in line ${problem.line}`;
    return `${path} is not valid ${language}${line}${isQuiet ? '' : `: ${problem.reason}`}`;
  };
}
