// A server with a policy, for the tests of who may do what through ZooKeeper's protocol.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { PERMISSION_ALL, type AclEntry } from '@zkl/wire';
import { requests, type ConnectOptions } from '@zkl/zookeeper/testing';
import { fileWith, hashOf, tokenOf } from '../auth/support.ts';
import type { Cleanup } from '../support/cleanup.ts';
import type { TestServerOptions } from '../support/cluster.ts';
import { openSession, startZklServer, type Connected } from './harness.ts';

const caller = (name: string): string =>
  `  ${name}: { token: "${hashOf(tokenOf(name))}", certificate: "zkl:${name}" }\n`;

export const APP_CALLER = caller('app');
export const APP_GRANT = '  - { to: app, path: /app, allow: [zookeeper] }\n';
export const CONNECT_GRANT = '  - { to: anyone, path: /zookeeper, allow: [zookeeper] }\n';
export const POLICY = `callers:
${caller('ops')}${APP_CALLER}cluster:
  - { to: ops, allow: [operate] }
grants:
  - { to: ops, path: /, allow: [admin] }
${CONNECT_GRANT}${APP_GRANT}`;

/** The ACL entry for `addauth digest CREDENTIALS`. */
export function digestEntry(credentials: string, permissions = PERMISSION_ALL): AclEntry {
  const id = `${credentials.split(':')[0]}:${createHash('sha1').update(credentials).digest('base64')}`;
  return { scheme: 'digest', id, permissions };
}

/** Starts a server that accepts ZooKeeper clients and enforces `policy`. */
export async function startWithPolicy(cleanup: Cleanup, options: TestServerOptions = {}, policy = POLICY) {
  const policyFile = await fileWith(cleanup, policy);
  const started = await startZklServer(cleanup, { ...options, auth: { policyFile } });
  return {
    ...started,
    /** Opens a session, and sends the caller's token unless it is `anyone`. */
    as: async (name: string, connect?: ConnectOptions): Promise<Connected> => {
      const opened = await openSession(cleanup, started.address, connect);
      if (name !== 'anyone') await opened.client.call(requests.auth('digest', `user:${tokenOf(name)}`));
      return opened;
    },
    setPolicy: async (text: string): Promise<void> => {
      await writeFile(policyFile, text);
      await started.server.reload();
    },
  };
}

/**
 * Returns options for a server that believes that it is reachable from other machines, and that its
 * clients connect from `clientAddress`. It really listens on loopback.
 */
export function beyondLoopback(clientAddress = '127.0.0.1'): TestServerOptions {
  const listen: NonNullable<TestServerOptions['dependencies']>['listen'] = async (onConnection) => {
    const listener = createServer({ allowHalfOpen: true }, (socket) =>
      onConnection(Object.defineProperty(socket, 'remoteAddress', { value: clientAddress })),
    );
    await once(listener.listen(0, '127.0.0.1'), 'listening');
    const { port } = listener.address() as AddressInfo;
    return { address: { host: '127.0.0.1', port }, close: () => void listener.close() };
  };
  return { host: '0.0.0.0', requirePolicy: false, dependencies: { listen } };
}
