import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { spawn } from 'cross-spawn';
import { killProcessTree } from '../../packages/cli/src/child-process/kill-process-tree.ts';
import { freePort } from '../../tests/support/ports.ts';
import type { Project } from './scratch-project.ts';

const SERVES_WITHIN_MS = 120_000;
const STOPS_WITHIN_MS = 15_000;
const isWindows = process.platform === 'win32';

/**
 * Starts a server with `npx zkl-server`, writes with the client, reads with `npx zkl`, requests the
 * web console, and stops the server as a service manager would.
 */
export async function tryServer(project: Project): Promise<void> {
  const port = await freePort();
  const server = spawn('npx', ['zkl-server', '--port', String(port), '--data-folder', 'data'], {
    cwd: project.directory,
    env: project.env,
    detached: !isWindows,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [server.stdout, server.stderr])
    stream.on('data', (bytes: Buffer) => (output += bytes.toString()));
  // Wait until the output is closed, because npx exits before the server does.
  const ended = once(server, 'close') as Promise<[number | null, NodeJS.Signals | null]>;
  try {
    const endpoint = `127.0.0.1:${port}`;
    const deadline = performance.now() + SERVES_WITHIN_MS;
    while (!output.includes('"event":"serving"')) {
      if (server.exitCode !== null || performance.now() > deadline) throw new Error('the server did not start');
      await setTimeout(200);
    }
    await project.run(process.execPath, 'client.js', endpoint);
    const value = await project.run('npx', 'zkl', 'get', '/app', '--endpoints', endpoint);
    if (!value.includes('from the client')) throw new Error(`npx zkl read ${value}`);
    const page = await (await fetch(`http://${endpoint}/`)).text();
    if (!page.includes('<title>zkl console</title>')) throw new Error(`the console is not served: ${page}`);
    signalAll(server.pid!, 'SIGTERM');
    const late = setTimeout(STOPS_WITHIN_MS, undefined, { ref: false });
    const end = await Promise.race([ended, late]);
    if (end === undefined) throw new Error('the server did not stop');
    if (!isWindows && !output.includes('"stopped"')) throw new Error('the server did not stop in good order');
  } catch (error) {
    throw new Error(`${String(error)}\nthe server said:\n${output}`, { cause: error });
  } finally {
    if (server.exitCode === null && server.signalCode === null) signalAll(server.pid!, 'SIGKILL');
  }
}

/** npx does not forward every signal. Windows has no signals, so the processes are killed there. */
function signalAll(pid: number, signal: NodeJS.Signals): void {
  if (isWindows) killProcessTree(pid);
  else process.kill(-pid, signal);
}
