import { execFile } from 'node:child_process';
import { EventEmitter } from 'node:events';
import { Agent } from 'node:http';
import { connect } from 'node:net';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { createClient, type Interceptor, type Transport } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { connectRawClient, OP, requests } from '@zkl/zookeeper/testing';
import type { Cleanup } from '../cleanup.ts';
import { SERVICES, type Callers, type Sdk } from './callers.ts';
import type { Feature, Scene } from './feature.ts';

const OPCODE_NAMES = new Map<number, string>(Object.entries(OP).map(([name, op]) => [op, `ZooKeeper ${name}`]));

/** Makes a command report its usage as it exits. Its `maxRSS` would include that of its parent. */
const USAGE_HOOK = `import { readFileSync } from 'node:fs';
process.on('exit', () => {
  const { user, system } = process.cpuUsage();
  const peakKib = readFileSync('/proc/self/status', 'utf8').match(/VmHWM:\\s*(\\d+)/)[1];
  console.error(JSON.stringify({ cpuMs: (user + system) / 1e3, peakRssMb: (peakKib * 1024) / 1e6 }));
});`;

interface CommandUsage {
  readonly cpuMs: number;
  readonly peakRssMb: number;
}

/** The programs under test, and what the measurements have used of them. */
export interface Programs {
  readonly sdk: Sdk;
  readonly cli: string;
  /** Names as in {@link offeredNames}. */
  readonly used: Set<string>;
  /** The resource usage of each command that has exited. */
  readonly commands: CommandUsage[];
}

type Open<K extends keyof Callers> = (port: number, programs: Programs, cleanup: Cleanup) => Promise<Callers[K]>;

/** A column of the table. */
export interface Interface {
  readonly kind: keyof Callers;
  /** Connects to a port of this machine, and returns a function that does a feature's work. */
  open(...args: Parameters<Open<never>>): Promise<(feature: Feature, scene: Scene) => Promise<unknown>>;
}

function interfaceOf<K extends keyof Callers>(kind: K, open: Open<K>): Interface {
  type Ways = { readonly [P in K]?: (caller: Callers[P], scene: Scene) => Promise<unknown> };
  return {
    kind,
    async open(...args) {
      const caller = await open(...args);
      return (feature, scene) => (feature as Ways)[kind]!(caller, scene);
    },
  };
}

function sdkInterface(create: 'createClient' | 'createWebClient'): Interface {
  return interfaceOf('sdk', async (port, { sdk }, cleanup) => {
    const client = sdk[create]({ endpoints: [`127.0.0.1:${port}`], discover: false, logger: false });
    cleanup.defer(() => client.close());
    return { client, session: await client.session() };
  });
}

function rpcInterface(transportOf: (baseUrl: string, interceptors: Interceptor[], cleanup: Cleanup) => Transport) {
  return interfaceOf('rpc', async (port, { used }, cleanup) => {
    const record: Interceptor = (next) => (request) => {
      used.add(`${request.service.name}.${request.method.name}`);
      return next(request);
    };
    const transport = transportOf(`http://127.0.0.1:${port}`, [record], cleanup);
    const clients = Object.entries(SERVICES).map(([name, service]) => [name, createClient(service, transport)]);
    const caller = Object.fromEntries(clients) as Callers['rpc'];
    await caller.cluster.status({});
    return caller;
  });
}

const openZooKeeper: Open<'zookeeper'> = async (port, programs, cleanup) => {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  const { client } = await connectRawClient(socket);
  const pinging = setInterval(() => void client.send(requests.ping()), 10_000);
  void client.closed.then(() => clearInterval(pinging));
  cleanup.defer(() => socket.destroy());
  const received = new EventEmitter();
  client.onReceived = (frame) => {
    client.received.length = 0;
    if (frame.kind === 'event') received.emit('event');
    else programs.used.add(OPCODE_NAMES.get(frame.op)!);
  };
  return {
    call: (request) => client.call(request),
    events(count) {
      let seen = 0;
      return new Promise((resolve) =>
        received.removeAllListeners().on('event', () => ++seen === count && resolve(true)),
      );
    },
    connect: () => openZooKeeper(port, programs, cleanup),
  };
};

async function runCommand({ cli, used, commands }: Programs, words: string[], endpoint = ''): Promise<string> {
  used.add(`zkl ${words[0]}`).add(`zkl ${words[0]} ${words[1]}`);
  // The published program has a compile cache, too.
  const env = { ZKL_ENDPOINTS: endpoint, NODE_COMPILE_CACHE: dirname(cli) };
  const args = [`--import=data:text/javascript,${encodeURIComponent(USAGE_HOOK)}`, cli, ...words];
  const options = { env, maxBuffer: Infinity, timeout: 60_000 };
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args, options);
  commands.push(JSON.parse(stderr.trim().split('\n').at(-1)!) as CommandUsage);
  return stdout;
}

/** The stream comes first, because the figures of all others refer to it. */
export const INTERFACES = {
  stream: sdkInterface('createClient'),
  browser: sdkInterface('createWebClient'),
  gRPC: rpcInterface((baseUrl, interceptors, cleanup) => {
    const sessionManager = new Http2SessionManager(baseUrl);
    cleanup.defer(() => sessionManager.abort());
    return createGrpcTransport({ baseUrl, interceptors, sessionManager });
  }),
  JSON: rpcInterface((baseUrl, interceptors, cleanup) => {
    const agent = new Agent({ keepAlive: true, maxSockets: 128 });
    cleanup.defer(() => agent.destroy());
    const nodeOptions = { agent };
    return createConnectTransport({ baseUrl, interceptors, httpVersion: '1.1', useBinaryFormat: false, nodeOptions });
  }),
  ZooKeeper: interfaceOf('zookeeper', openZooKeeper),
  zkl: interfaceOf('zkl', (port, programs) =>
    Promise.resolve((...words) => runCommand(programs, words, `127.0.0.1:${port}`)),
  ),
} satisfies Record<string, Interface>;

export type InterfaceName = keyof typeof INTERFACES;

/** The SDK's functions and classes, the services' calls, ZooKeeper's opcodes and the commands. */
export async function offeredNames(programs: Programs): Promise<string[]> {
  const help = await runCommand(programs, ['help', '--json']);
  return [
    ...Object.keys(programs.sdk).filter((name) => !/(Error|Codec)$/.test(name)),
    ...Object.values(SERVICES).flatMap(({ name, methods }) => methods.map((method) => `${name}.${method.name}`)),
    ...OPCODE_NAMES.values(),
    ...help.match(/.+/g)!.map((line) => `zkl ${(JSON.parse(line) as { name: string }).name}`),
  ];
}
