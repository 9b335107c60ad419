import { shellWord } from '@zkl/client-sdk/internal';
import { pasteable } from '@zkl/server/internal/launch';

/** A command of zkl in backticks, as it is typed in zkl's shell or in the system's. */
export function commandLine([name, ...words]: readonly string[], isInShell: boolean): string {
  const start = isInShell ? `\`${name}` : pasteable(`\`zkl ${name}`);
  return `${[start, ...words.map(shellWord)].join(' ')}\``;
}
