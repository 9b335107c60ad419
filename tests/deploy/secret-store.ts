/** The Secrets and ConfigMaps of a fake Kubernetes API server, with its rules for conflicts. */
import { randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import type { StoredObject } from '../../packages/cli/src/kubernetes/secrets/secrets-api.ts';

type Reply = readonly [status: number, body: unknown];

export class SecretStore {
  /** By path within the namespace, such as `secrets/zkl`. */
  readonly objects = new Map<string, StoredObject>();
  /** Such as `GET secrets/zkl`. A POST also has the name of its object. */
  readonly requests: string[] = [];
  /** Each function runs once, before its request is handled. */
  readonly before = new Map<string, () => Promise<unknown>>();
  /** The replies to requests that are not handled. */
  readonly faults = new Map<string, Reply>();
  /** Requests that are handled, but whose connection then breaks. */
  readonly unanswered = new Set<string>();
  keyId = 'first';
  #version = 0;

  set(path: string, object: { data: StoredObject['data']; metadata?: object }): void {
    const name = path.split('/')[1]!;
    const metadata = { uid: randomUUID(), ...object.metadata, name, resourceVersion: String(++this.#version) };
    this.objects.set(path, { ...object, metadata });
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', url = '' } = request;
    const sent = method === 'GET' ? undefined : (JSON.parse(await text(request)) as StoredObject);
    const path =
      url.replace(/^\/api\/v1\/namespaces\/\w+\//, '') + (method === 'POST' ? `/${sent!.metadata.name}` : '');
    const line = `${method} ${path}`;
    this.requests.push(line);
    const before = this.before.get(line);
    this.before.delete(line);
    await before?.();
    const [status, body] = this.faults.get(line) ?? (sent ? this.#write(method, path, sent) : this.#read(path));
    if (this.unanswered.has(line)) response.destroy();
    else response.writeHead(status).end(typeof body === 'string' ? body : JSON.stringify(body));
  }

  #read(path: string): Reply {
    if (path === '/openid/v1/jwks') return [200, { keys: [{ kty: 'RSA', kid: this.keyId }] }];
    if (path === '/.well-known/openid-configuration') return [200, { issuer: 'https://issuer.example' }];
    return this.objects.has(path) ? [200, this.objects.get(path)] : [404, {}];
  }

  #write(method: string, path: string, sent: StoredObject): Reply {
    const old = this.objects.get(path);
    const { resourceVersion } = sent.metadata;
    if (method === 'POST' && old) return [409, {}];
    if (method === 'PUT' && !old) return [404, {}];
    if (resourceVersion && resourceVersion !== old?.metadata.resourceVersion) return [409, {}];
    this.set(path, sent);
    return [old ? 200 : 201, this.objects.get(path)];
  }
}
