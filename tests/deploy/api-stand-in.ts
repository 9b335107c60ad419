/** A fake Kubernetes API server. It reads StatefulSets and applies ConfigMaps, as Roles allow. */
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, RequestListener } from 'node:http';
import { createServer } from 'node:https';
import type { ListenOptions } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { authorityFilesIn, writeAuthority, writeCertificate } from '@zkl/server/internal/certificates';
import { temporaryDirectory, type Cleanup } from '../support/cleanup.ts';
import { find, type Manifest } from './manifests.ts';

export interface ApiStandIn {
  /** The TCP port of the fake Kubernetes API server. Undefined if it listens on a Unix socket. */
  readonly port: number | undefined;
  /** The HTTP status of each response so far. */
  readonly statuses: number[];
  /** While this is set, the fake API server sends it in response to every request. */
  fault: readonly [status: number, body: string] | undefined;
  /** Writes the files that Kubernetes mounts for a service account, and returns their directory. */
  credentialsOf(account: string): string;
}

export interface ApiStandInOptions {
  readonly namespace: string;
  /** The Kubernetes objects to serve. The array is read on each request, so tests may change it. */
  readonly objects: Manifest[];
  /** A Unix socket, which other network namespaces can reach. Default: a free port on loopback. */
  readonly path?: string;
  /** Answers all requests instead, for a test that needs other objects. */
  readonly listener?: RequestListener;
}

export async function startApiStandIn(cleanup: Cleanup, options: ApiStandInOptions): Promise<ApiStandIn> {
  const folder = await temporaryDirectory(cleanup);
  await writeAuthority({ folder });
  const authority = authorityFilesIn(folder);
  await writeCertificate({ use: 'server', fileName: 'api', folder, authority, names: ['127.0.0.1'] });
  const [cert, key] = ['api.pem', 'api.key'].map((name) => readFileSync(join(folder, name)));
  const server = createServer({ cert, key }, (request, response) => {
    if (options.listener) return options.listener(request, response);
    void text(request).then((sent) => {
      const [status, body] = api.fault ?? respond(request, sent, options);
      api.statuses.push(status);
      response.writeHead(status, { 'content-type': 'application/json' }).end(body);
    });
  });
  const where: ListenOptions = options.path === undefined ? { host: '127.0.0.1', port: 0 } : { path: options.path };
  await once(server.listen(where), 'listening');
  cleanup.add(() => server.close().closeAllConnections());
  const address = server.address();
  const api: ApiStandIn = {
    port: typeof address === 'string' ? undefined : address?.port,
    statuses: [],
    fault: undefined,
    credentialsOf(account) {
      const directory = join(folder, 'accounts', account);
      if (mkdirSync(directory, { recursive: true }) === undefined) return directory;
      const files = { token: account, namespace: options.namespace, 'ca.crt': readFileSync(authority.certFile) };
      for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content);
      return directory;
    },
  };
  return api;
}

/** Authorizes and answers a request. A bearer token is simply the name of its service account. */
function respond(
  { method, url = '', headers }: IncomingMessage,
  sent: string,
  { namespace, objects }: ApiStandInOptions,
): [number, string] {
  const needed = method === 'PATCH' ? ['create', 'patch'] : ['get'];
  const account = /^Bearer (.+)/.exec(headers.authorization ?? '')?.[1] ?? '';
  if (find(objects, 'ServiceAccount', account) === undefined) return [401, '{}'];
  const [, group = '', inNamespace, resource = '', name = ''] =
    /^\/(?:api|apis\/(\w+))\/v1\/namespaces\/([^/]+)\/(\w+)\/([^/?]+)/.exec(url) ?? [];
  const isAllowed = objects
    .filter((one) => one.kind === 'RoleBinding')
    .filter(({ subjects }) => subjects?.some((one) => one.kind === 'ServiceAccount' && one.name === account))
    .flatMap(({ roleRef }) => find(objects, 'Role', roleRef.name)?.rules ?? [])
    .some(
      ({ apiGroups, resources, resourceNames, verbs }) =>
        apiGroups?.includes(group) &&
        resources?.includes(resource) &&
        resourceNames?.includes(name) &&
        needed.every((verb) => verbs.includes(verb)),
    );
  if (!isAllowed || inNamespace !== namespace) return [403, '{}'];
  if (method === 'PATCH') {
    if (headers['content-type'] !== 'application/apply-patch+yaml') return [415, '{}'];
    if (find(objects, 'ConfigMap', name) !== undefined) return [200, sent];
    objects.push(JSON.parse(sent) as Manifest);
    return [201, sent];
  }
  const found = find(objects, 'StatefulSet', name);
  return found === undefined ? [404, '{}'] : [200, JSON.stringify(found)];
}
