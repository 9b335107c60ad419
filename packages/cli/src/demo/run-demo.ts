import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createClient } from '@zkl/client-sdk';
import { startProcessCluster } from '../local-cluster/start-process-cluster.ts';
import { Narrator } from './narrator.ts';
import * as story from './demo-steps.ts';
import { EXIT_OK, explainError, formatExplanation } from '../output/explain-error.ts';
import { createStyle, type Style, wantsColors } from '../output/style.ts';

/**
 * The unattended demo: real server processes, an election, writes, guesses and reads, the znode
 * tree, and a leader that is killed under load and restarted. Every step is checked, and the
 * process exits with 0 only if all checks pass.
 */
async function tell(size: number, narrator: Narrator, style: Style, signal: AbortSignal): Promise<void> {
  const count = story.inWords(size);
  await using directory = await mkdtempDisposable(join(tmpdir(), 'zkl-demo-'));
  narrator.step(
    `${count.capital} servers`,
    `${count.capital} processes on this machine, each with its own log on disk and one port.`,
  );
  await using cluster = await startProcessCluster({ size, folder: directory.path, signal });
  await using client = createClient({ endpoints: cluster.endpoints });
  narrator.check(`all ${count.word} servers are serving`, true);
  const scene = { cluster, count, client, narrator, style, signal };
  await story.showElection(scene);
  const writtenAt = await story.writeGuessRead(scene);
  await story.useTree(scene);
  const killed = await story.killUnderLoad(scene);
  await story.checkValue(scene, writtenAt);
  await story.bringBack(scene, killed);
  await story.compareStates(scene);
  narrator.step('Shutdown', 'The servers are stopped gracefully.');
  const stopped = await cluster.stop();
  narrator.check(`all ${count.word} have exited`, stopped.length === size, stopped.length);
}

/** Runs the demo on 3 to 9 servers, and returns the exit code. */
export async function runDemo(size: number): Promise<number> {
  const style = createStyle(wantsColors({ isTTY: process.stdout.isTTY, environment: process.env }));
  const narrator = new Narrator(style);
  const abort = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(signal, () => abort.abort(new DOMException('interrupted', 'AbortError')));
  }
  // Abort instead of crashing on a bug, so that the cleanup runs and no servers are left behind.
  process.once('uncaughtException', (error) => abort.abort(error));
  const began = performance.now();
  try {
    await tell(size, narrator, style, abort.signal);
    const seconds = ((performance.now() - began) / 1000).toFixed(1);
    process.stdout.write(`\n${style.good('All is well')}: ${narrator.checks} checks passed in ${seconds} s.\n`);
    return EXIT_OK;
  } catch (error) {
    const explanation = explainError(error, false);
    process.stderr.write(`\n${formatExplanation(explanation, style)}\n`);
    return explanation.exitCode;
  }
}
