import { exec } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { format, inspect, promisify } from 'node:util';
import { runInNewContext } from 'node:vm';
import { createClient, schedule, Schedules, ZklError, type ClientOptions } from '@zkl/client-sdk';
import axios from 'axios';
import { pino } from 'pino';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { recordedTelemetry } from './support.ts';

const MARKER = 'secret-marker';
const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());
const { baseUrl } = await startServer(cleanup);
const api = createServer((request, response) => {
  if (request.url === '/garbled') request.socket.end(`not HTTP ${MARKER}`);
  else response.writeHead(503, { connection: 'close', 'set-cookie': MARKER }).end(MARKER);
});
await once(api.listen(0, '127.0.0.1'), 'listening');
cleanup.add(() => void api.close());

const url = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
const request = { method: 'POST', headers: { authorization: MARKER }, body: MARKER };
const caught = (error: unknown): unknown => error;
const ofAxios = await axios.post(url, MARKER, { headers: request.headers, proxy: false }).catch(caught);
const cyclic = new Error('cyclic');
cyclic.cause = cyclic;
const unreadable = (field: string): Error =>
  Object.defineProperty(new Error('declined'), field, {
    get() {
      throw new Error(MARKER);
    },
  });
/** Each thrown value, with what the log and the job's record must say. */
const THROWN: [string, unknown, string][] = [
  ['axios', ofAxios, 'status code 503'],
  ['fetch', await fetch(`${url}/garbled`, request).catch(caught), 'HTTP/1.1 protocol'],
  ['an address', await fetch(`${url.replace('//', `//me:${MARKER}@`)}/${MARKER}`).catch(caught), `${url}/…`],
  [
    'a command',
    await promisify(exec)(`PGPASSWORD=${MARKER} false \\\n    at ${MARKER}`).catch(caught),
    'failed: false …',
  ],
  ['a response', await fetch(url, request), 'Response with status 503'],
  ['a cause', new Error('outer', { cause: ofAxios }), 'status code 503'],
  ['an aggregate', new AggregateError([ofAxios], 'all failed'), 'all failed'],
  [
    'an error of zkl',
    new ZklError({ code: 'LOCK_LOST', message: 'lost', outcome: 'rejected', cause: ofAxios }),
    'status code 503',
  ],
  ['an object', { status: 402, error: 'declined', ...request }, 'status 402, error'],
  ['an unknown object', request, 'an object with method, headers, body'],
  ['a cycle', cyclic, 'cyclic'],
  ['another realm', Object.assign(runInNewContext('new Error("foreign")') as Error, request), 'foreign'],
  ['an unreadable cause', unreadable('cause'), 'declined'],
  ['an unreadable stack', unreadable('stack'), 'declined'],
  ['an unreadable message', unreadable('message'), 'cannot be read'],
];

type Write = (...values: unknown[]) => void;
const LOGGERS: Record<string, (write: Write) => ClientOptions['logger']> = {
  pino: (write) => pino({}, { write }),
  console: (write) => ({ info: write, warn: write }),
  winston: (write) => ({ info: write, warn: write, transports: [] }),
  NestJS: (write) => ({ log: write, warn: write }),
  'process warnings': (write) => void vi.spyOn(process, 'emitWarning').mockImplementation(write),
};

describe.each(Object.keys(LOGGERS))('with %s, a failed job shows no request or response', (kind) => {
  it.for(THROWN)('%s', async ([name, thrown, expected], { onTestFinished }) => {
    onTestFinished(() => void vi.restoreAllMocks());
    let log = '';
    const logger = LOGGERS[kind]!((...values) => (log += inspect(values, { depth: 20 }) + format('%j', values)));
    const { telemetry, spans } = recordedTelemetry();
    await using client = createClient({ endpoints: [baseUrl], logger, telemetry });
    const job = `${kind} ${name}`;
    const fail = (): never => {
      throw thrown;
    };
    await schedule(client, job, { cron: '0 0 29 2 *', timeZone: 'UTC', attempts: 1 }, fail).ready;
    await new Schedules(client).runNow(job);
    const record = async (): Promise<string> => (await client.get(`/schedules/${job}`)).text();
    await expect.poll(record, { interval: 5 }).toContain(expected);
    expect(log).toContain(expected);
    const traces = JSON.stringify(spans().map(({ attributes, events, status }) => [attributes, events, status]));
    expect(traces).toContain(job);
    expect(log + traces + (await record())).not.toContain(MARKER);
  });
});

it('the failure of a token function shows only the host of an address', async () => {
  const token = (): Promise<string> => Promise.reject(new Error(`GET ${url}/?key=${MARKER}`));
  await using client = createClient({ endpoints: [baseUrl], logger: false, credentials: { token } });
  const shown = inspect(await client.get('/').catch(caught));
  expect(shown).toContain(`GET ${url}/…`);
  expect(shown).not.toContain(MARKER);
});
