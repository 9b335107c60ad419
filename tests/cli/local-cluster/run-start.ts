import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { freshProgram } from '@zkl/dev-tools/fresh-program';

const startProgram = fileURLToPath(await freshProgram('packages/cli/src/start.ts'));

/** Runs the program behind `npm start` in a directory. */
export function runStart(
  folder: string,
  args: readonly string[],
): {
  readonly child: ChildProcess;
  readonly line: (pattern: RegExp) => Promise<RegExpExecArray>;
  readonly lines: string[];
} {
  const started = spawn(process.execPath, [startProgram, ...args], {
    cwd: folder,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const lines: string[] = [];
  const reader = createInterface({ input: started.stdout });
  reader.on('line', (line) => lines.push(line));
  const line = async (pattern: RegExp): Promise<RegExpExecArray> => {
    for (;;) {
      const found = lines.map((text) => pattern.exec(text)).find((match) => match !== null);
      if (found) return found;
      if (started.exitCode !== null) throw new Error(`start ended with ${started.exitCode}:\n${lines.join('\n')}`);
      await Promise.race([once(reader, 'line'), once(started, 'exit')]);
    }
  };
  return { child: started, line, lines };
}
