/**
 * Explains why JSON or YAML was refused, for options, policies, imports and values alike. Any of
 * them may hold a secret, so nothing here quotes the text.
 */

/**
 * Names the first no-break space in a text that was refused. Text from a web page often has one,
 * and unlike other mistakes it cannot be seen in the line that a parser reports.
 *
 * @param firstLine - The number of the line on which `text` begins.
 * @returns A clause to append to the error, or else `''`.
 */
export function noBreakSpaceHint(text: string, firstLine = 1): string {
  const at = text.split('\n').findIndex((line) => /[\u00a0\u2007\u202f]/.test(line));
  return at < 0 ? '' : `; line ${firstLine + at} contains a no-break space: replace it with a plain space`;
}

/** A message of the `yaml` package, without the text that it quotes, mostly after a colon. */
export function yamlReason(message: string): string {
  return message.replace(/(?:(?<=[\w)]):|(?<=^Invalid escape sequence)) .*$| !\S*/gs, '');
}
