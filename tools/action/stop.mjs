/** The post step of the GitHub Action. It runs at the end of the job, whatever the result. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runNode } from './run-node.mjs';
import { annotate, printGroup } from './runner.mjs';

const LOG_LINES_MAX = 200;

function stop() {
  const { STATE_node: node, STATE_program: program, STATE_directory: directory } = process.env;
  // The main step may have failed early, or a later step may have destroyed the cluster.
  if (!node || !program || !directory || !existsSync(join(directory, 'cluster.json'))) return;
  try {
    for (const name of readdirSync(directory).filter((file) => /^server-\d+\.log$/.test(file))) {
      const lines = readFileSync(join(directory, name), 'utf8').trimEnd().split('\n');
      printGroup(name, lines.slice(-LOG_LINES_MAX).join('\n'));
    }
  } finally {
    runNode(node, [program, '--data-dir', directory, 'cluster', 'stop', '--force']);
  }
}

try {
  stop();
} catch (error) {
  // This must not fail a job whose tests have passed. The runner kills what a job leaves running.
  annotate('warning', 'The cleanup of the zkl cluster failed.', error);
}
