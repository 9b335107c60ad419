import { spawn, type ChildProcess } from 'node:child_process';
import { createClient, type Client } from '@connectrpc/connect';
import { createConnectTransport } from '@connectrpc/connect-node';
import { RegisterService } from '@zkl/protocol';
import type { Cleanup } from './cleanup.ts';
import { until } from './until.ts';

/** The `zkl-server` program, which tests/build bundles before the tests run. */
export const NODE_ARGS = [process.env['ZKL_SERVER_PROGRAM']!];

export interface LogLine {
  readonly event?: string;
  readonly address?: string;
  readonly [field: string]: unknown;
}

/** A child process, usually a server, with its captured output. */
export class ServerProcess {
  readonly child: ChildProcess;
  readonly ended: Promise<number | null>;
  stdout = '';
  stderr = '';

  constructor(cleanup: Cleanup, command: readonly string[], environment: NodeJS.ProcessEnv = {}) {
    const [program = '', ...args] = command;
    this.child = spawn(program, args, { env: { ...process.env, ...environment }, stdio: ['ignore', 'pipe', 'pipe'] });
    this.child.stdout?.on('data', (chunk: Buffer) => (this.stdout += chunk.toString()));
    this.child.stderr?.on('data', (chunk: Buffer) => (this.stderr += chunk.toString()));
    this.ended = new Promise((resolve) => this.child.on('close', (code) => resolve(code)));
    cleanup.add(async () => {
      this.child.kill('SIGKILL');
      await this.ended;
    });
  }

  lines(): LogLine[] {
    // The text after the last newline is an incomplete line.
    return this.stdout
      .split('\n')
      .slice(0, -1)
      .filter((line) => line.startsWith('{'))
      .map((line) => JSON.parse(line) as LogLine);
  }

  async event(name: string): Promise<LogLine> {
    try {
      return await until(`the event ${name}`, () => this.lines().find(({ event }) => event === name));
    } catch (cause) {
      throw new Error(`There was no event ${name}. The server wrote:\n${this.stdout}${this.stderr}`, { cause });
    }
  }

  async client(): Promise<Client<typeof RegisterService>> {
    const { address } = await this.event('serving');
    return createClient(RegisterService, createConnectTransport({ baseUrl: `http://${address}`, httpVersion: '1.1' }));
  }
}

export function zklServer(cleanup: Cleanup, ...args: string[]): ServerProcess {
  return new ServerProcess(cleanup, [process.execPath, ...NODE_ARGS, ...args]);
}

export async function endOf(server: ServerProcess): Promise<{ code: number | null; stdout: string; stderr: string }> {
  return { code: await server.ended, stdout: server.stdout, stderr: server.stderr };
}
