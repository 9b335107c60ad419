/** The main step of the GitHub Action: see action.yml. */
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { install } from './install.mjs';
import { findNode, runNode } from './run-node.mjs';
import { addPath, annotate, booleanInput, runnerVariable, setValue, textInput } from './runner.mjs';

/** @returns {string[]} The inputs as options of `zkl cluster start`, which checks the numbers. */
function startOptions() {
  const given = ['size', 'port-base'].filter((name) => textInput(name) !== '');
  const options = given.map((name) => `--${name}=${textInput(name)}`);
  return booleanInput('zookeeper') ? [...options, '--zookeeper'] : options;
}

/**
 * Writes a script `zkl` that runs `words` with its own arguments added.
 *
 * @param {string} directory @param {readonly string[]} words
 */
function writeCommand(directory, words) {
  mkdirSync(directory);
  const forSh = words.map((word) => `'${word.replaceAll("'", String.raw`'\''`)}'`).join(' ');
  writeFileSync(join(directory, 'zkl'), `#!/bin/sh\nexec ${forSh} "$@"\n`, { mode: 0o755 });
  if (process.platform !== 'win32') return;
  const forCmd = words.map((word) => `"${word.replaceAll('%', '%%')}"`).join(' ');
  writeFileSync(join(directory, 'zkl.cmd'), `@${forCmd} %*\r\n`);
}

function start() {
  const options = startOptions();
  const temporary = runnerVariable('RUNNER_TEMP');
  const node = findNode();
  const program = install(node, temporary);

  // Outside the workspace, which a later checkout cleans.
  const parent = mkdtempSync(join(temporary, 'zkl-'));
  const directory = join(parent, 'cluster');
  // Set before the start, so that the logs of a failed start can be found.
  setValue('GITHUB_STATE', 'node', node);
  setValue('GITHUB_STATE', 'program', program);
  setValue('GITHUB_STATE', 'directory', directory);
  setValue('GITHUB_OUTPUT', 'directory', directory);

  const zkl = [program, '--data-dir', directory];
  runNode(node, [...zkl, 'cluster', 'start', ...options], parent);
  const servers = runNode(node, [...zkl, 'cluster', 'status', '--json']).trim();
  const addresses = servers.split('\n').map((line) => JSON.parse(line).address);
  const endpoints = addresses.join(',');
  setValue('GITHUB_ENV', 'ZKL_ENDPOINTS', endpoints);
  setValue('GITHUB_OUTPUT', 'endpoints', endpoints);

  // The script names its Node.js, so that a later step can install another version.
  writeCommand(join(parent, 'bin'), [node, ...zkl]);
  addPath(join(parent, 'bin'));
  console.log(`The cluster is serving at ${endpoints}`);
}

try {
  start();
} catch (error) {
  annotate('error', 'The zkl cluster did not start.', error);
  process.exitCode = 1;
}
