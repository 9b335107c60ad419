/**
 * The requests of `zkl kubernetes secrets`. A response may be secret, so an error quotes only the
 * reason of an admission rule.
 */
import type { z } from 'zod';
import { fetchText, refusalReasonIn, type KubernetesApi } from '../kubernetes-api.ts';
import type * as Schemas from './api-response-schemas.ts';

/** A Secret or a ConfigMap. It keeps unknown fields, because an update replaces all fields. */
export type StoredObject = z.infer<typeof Schemas.objectSchema>;
/** The values of a Secret by key, in base64. */
export type SecretData = Readonly<Record<string, string>>;

export const toBase64 = (text: string): string => Buffer.from(text).toString('base64');
export const fromBase64 = (value = ''): string => Buffer.from(value, 'base64').toString();

/** A request has failed. Another attempt must begin by reading again. */
export class RequestFailed extends Error {
  override readonly name = 'RequestFailed';
}

/** An admission webhook or policy has refused a write. */
export class NotAdmitted extends RequestFailed {}

const ADMISSION = /admission webhook "|failed calling webhook "|ValidatingAdmissionPolicy '|exceeded quota: /;
/** A rule may quote the Secret. This matches its PEM, its tokens, and their base64. */
const POSSIBLE_SECRET = /-----BEGIN.*|[\w+/=-]{32,}/gs;
const REASON_LENGTH_MAX = 1_000;

/** The message of an admission rule in the body of a refusal, if there is one. */
function admissionReasonIn(body: string): string | undefined {
  const message = refusalReasonIn(body);
  if (!ADMISSION.test(message)) return undefined;
  return message.replaceAll(POSSIBLE_SECRET, '[hidden]').replaceAll(/\s+/g, ' ').slice(0, REASON_LENGTH_MAX);
}

/** All methods throw {@link RequestFailed}. */
export class SecretsApi {
  /** The keys that were certainly written, as `secret/key`. */
  readonly written: string[] = [];
  /** Whether a write got no clear response, so that it may have been applied. */
  hasUnknownWrite = false;
  readonly #api: KubernetesApi;
  readonly #signal: AbortSignal | undefined;
  readonly #prefix: string;

  constructor(api: KubernetesApi, signal: AbortSignal | undefined) {
    this.#api = api;
    this.#signal = signal;
    this.#prefix = `/api/v1/namespaces/${encodeURIComponent(api.namespace)}`;
  }

  async read(resource: 'secrets' | 'configmaps', name: string): Promise<StoredObject | undefined> {
    const { objectSchema } = await import('./api-response-schemas.ts');
    return this.#get(`${this.#prefix}/${resource}/${name}`, objectSchema);
  }

  /** Reads what a server needs to verify the tokens of service accounts. */
  async readSigningKeys(): Promise<SecretData> {
    const { keySetSchema, discoverySchema } = await import('./api-response-schemas.ts');
    const keySet = await this.#get('/openid/v1/jwks', keySetSchema);
    const discovery = await this.#get('/.well-known/openid-configuration', discoverySchema);
    if (!keySet || !discovery) throw new RequestFailed('the Kubernetes API does not publish its signing keys');
    return { 'jwks.json': toBase64(JSON.stringify(keySet)), 'jwt.issuer': toBase64(discovery.issuer) };
  }

  /** Fails if the Secret exists. */
  async create(name: string, data: SecretData, fields: object): Promise<void> {
    await this.#write('POST', 'secrets', { apiVersion: 'v1', kind: 'Secret', metadata: { ...fields, name }, data });
    this.written.push(...Object.keys(data).map((key) => `${name}/${key}`));
  }

  /** Sets keys and annotations, if any differs. Fails if the Secret has changed since `old`. */
  async update(old: StoredObject, data: SecretData, annotations: Readonly<Record<string, string>>): Promise<void> {
    const { name, annotations: oldAnnotations = {} } = old.metadata;
    const keys = Object.keys(data).filter((key) => data[key] !== old.data[key]);
    if (keys.length === 0 && Object.entries(annotations).every(([key, text]) => text === oldAnnotations[key])) return;
    await this.#write('PUT', `secrets/${name}`, {
      ...old,
      metadata: { ...old.metadata, annotations: { ...oldAnnotations, ...annotations } },
      data: { ...old.data, ...data },
    });
    this.written.push(...keys.map((key) => `${name}/${key}`));
  }

  async #get<T>(path: string, schema: z.ZodType<T>): Promise<T | undefined> {
    const { status, body } = await fetchText(this.#api, path, this.#signal).catch((error: Error) => {
      throw new RequestFailed(`GET ${path}: ${error.message}`);
    });
    if (status === 404) return undefined;
    if (status !== 200) throw new RequestFailed(`GET ${path}: HTTP ${status}`);
    try {
      return schema.parse(JSON.parse(body));
    } catch {
      throw new RequestFailed(`GET ${path}: the response is not valid`);
    }
  }

  async #write(method: 'POST' | 'PUT', resource: string, object: object): Promise<void> {
    const path = `${this.#prefix}/${resource}`;
    const { status = 0, body } = await fetchText(this.#api, path, this.#signal, { method, object }).catch(
      (error: Error) => {
        this.hasUnknownWrite = true;
        throw new RequestFailed(`${method} ${path}: ${error.message}`);
      },
    );
    if (status >= 500) this.hasUnknownWrite = true;
    if (status === 200 || status === 201) return;
    const [failure, reason] = [`${method} ${path}: HTTP ${status}`, admissionReasonIn(body)];
    throw reason === undefined ? new RequestFailed(failure) : new NotAdmitted(`${failure}: ${reason}`);
  }
}
