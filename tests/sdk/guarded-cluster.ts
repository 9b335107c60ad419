import { createHash, generateKeyPairSync, randomUUID, sign } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { connect, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createClient, type Client, type ClientOptions } from '@zkl/client-sdk';
import { createClient as createWebClient } from '@zkl/client-sdk/web';
import { renameFile } from '@zkl/log-store';
import { type Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';

export const CHANNELS = ['frames', 'frames by requests', 'HTTP/2', 'fetch'] as const;
export type ChannelName = (typeof CHANNELS)[number];

export const TOKENS = { ops: 'the-token-of-ops', app: 'the-token-of-app' };

/** The token of the caller `app`, and the paths that it may read and write. */
interface AppRights {
  readonly token?: string;
  readonly subject?: string;
  readonly paths?: readonly string[];
  readonly readOnly?: readonly string[];
}

export type GuardedCluster = Awaited<ReturnType<typeof startGuardedCluster>>;

/** Three servers with a policy: `ops` may do everything, `app` read and write at `/team/app`. */
export async function startGuardedCluster(cleanup: Cleanup) {
  const folder = await temporaryDirectory(cleanup);
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const [policyFile, jwksFile] = [join(folder, 'policy.json'), join(folder, 'keys.json')];
  await writeFile(jwksFile, JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] }));
  await writePolicy(policyFile, {});

  const cluster = await startCluster(cleanup, 3, {
    auth: { policyFile, jwksFile, jwtIssuer: 'issuer', jwtAudience: 'zkl' },
    audit: { level: 'changes' },
    timing: { electionTimeoutMs: 3000 },
  });
  const endpoints = Object.values(cluster.members);
  // The HTTP/2 proxy leads to a follower, so its clients learn of a leader that they cannot reach.
  const follower = cluster.servers.get(((await cluster.leader()).status().serverId % 3) + 1)!;
  const http2 = await http2Only(cleanup, follower.address.port);
  const client = (channel: ChannelName, options: Partial<ClientOptions> = {}): Client => {
    const all = {
      endpoints,
      credentials: { token: TOKENS.app },
      timeoutMs: 30_000,
      attemptTimeoutMs: 20_000,
      ...options,
    };
    if (channel === 'fetch') return createWebClient(all);
    return createClient(
      channel === 'HTTP/2' ? { ...all, endpoints: [http2] } : { ...all, stream: channel === 'frames' },
    );
  };
  const ops = client('frames', { credentials: { token: TOKENS.ops } });
  cleanup.add(() => ops.close());
  for (const path of ['/team', '/team/app']) await ops.create(path);
  return {
    ...{ folder, endpoints, log: cluster.log, client, ops },
    leader: () => cluster.leader(),
    /** Changes the rights of `app`, and resolves once all servers have reloaded the policy. */
    setRights: async (rights: AppRights): Promise<void> => {
      await writePolicy(policyFile, rights);
      await Promise.all([...cluster.servers.values()].map((server) => server.reload()));
    },
    /** Returns a JWT for the caller `app`. */
    signed: (expiresInMs: number): string => {
      const claims = {
        iss: 'issuer',
        aud: 'zkl',
        sub: 'app',
        jti: randomUUID(),
        exp: (Date.now() + expiresInMs) / 1000,
      };
      const text = [{ alg: 'EdDSA' }, claims]
        .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
        .join('.');
      return `${text}.${sign(null, Buffer.from(text), privateKey).toString('base64url')}`;
    },
  };
}

async function writePolicy(
  file: string,
  { token = TOKENS.app, subject = 'app', paths = ['/team/app'], readOnly = [] }: AppRights,
): Promise<void> {
  const hash = (text: string): string => `sha256:${createHash('sha256').update(text).digest('hex')}`;
  const policy = {
    callers: { ops: { token: hash(TOKENS.ops) }, app: { token: hash(token), subject } },
    grants: [
      { to: 'ops', path: '/', allow: ['admin'] },
      ...paths.map((path) => ({ to: 'app', path, allow: ['read', 'write'] })),
      ...readOnly.map((path) => ({ to: 'app', path, allow: ['read'] })),
    ],
    cluster: [{ to: 'ops', allow: ['operate'] }],
  };
  await writeFile(`${file}.new`, JSON.stringify(policy));
  await renameFile(`${file}.new`, file);
}

/** Starts a proxy that rejects direct connections, so that the client falls back to HTTP/2. */
async function http2Only(cleanup: Cleanup, port: number): Promise<string> {
  const proxy = createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => undefined);
    socket.once('data', (head) => {
      if (!head.toString('latin1').startsWith('PRI')) return void socket.destroy();
      const server = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => socket.destroy());
      server.write(head);
      socket
        .on('close', () => server.destroy())
        .pipe(server)
        .pipe(socket);
    });
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  cleanup.add(() => proxy.close());
  return `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}
