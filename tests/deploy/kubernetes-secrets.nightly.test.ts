/** Tests `zkl kubernetes secrets` against a fake API server, with crashes and overlapping runs. */
import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { apiOfPod, type KubernetesApi } from '../../packages/cli/src/kubernetes/kubernetes-api.ts';
import { newAuthority } from '../../packages/cli/src/kubernetes/secrets/issue-credentials.ts';
import { reconcileSecrets, type SecretsOptions } from '../../packages/cli/src/kubernetes/secrets/reconcile-secrets.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startApiStandIn } from './api-stand-in.ts';
import { SecretStore } from './secret-store.ts';

const [SERVERS, AUTHORITY, POLICY] = ['secrets/zkl', 'secrets/zkl-authority', 'configmaps/zkl-policy'];
const CREDENTIALS = ['ca.pem', 'peer.secret', 'ops.token', 'backup.token'];
const RENEWED = ['zkl/server.pem', 'zkl/server.key'];
const cleanup = new Cleanup();
let api: KubernetesApi;
let store: SecretStore;

const cron = (options: Partial<SecretsOptions> = {}) => reconcileSecrets(api, { name: 'zkl', pauseMs: 0, ...options });
const hook = (options: Partial<SecretsOptions> = {}) => cron({ policy: 'zkl-policy', create: true, ...options });
const dataOf = (path: string) => store.objects.get(path)!.data;
const textOf = (key: string): string => atob(dataOf(SERVERS)[key]!);
const policy = () => JSON.parse(textOf('policy.yaml')) as { callers: Record<string, unknown> };
const writes = (): string[] => store.requests.filter((line) => !line.startsWith('GET'));
const skipDays = (days: number) => vi.setSystemTime(Date.now() + days * 86_400_000);
const hashOf = (token: string): string => `sha256:${createHash('sha256').update(token.trim()).digest('hex')}`;

function allow(caller: string): void {
  const rules = { callers: { [caller]: { subject: caller } }, grants: [{ to: caller, path: '/a', allow: ['read'] }] };
  store.set(POLICY, { data: { 'policy.json': JSON.stringify(rules) } });
}

function upgrade(caller: string) {
  allow(caller);
  return hook();
}

/** Checks that the servers' Secret has these credentials, and a certificate and policy for them. */
function expectDerivedFrom(authority: Record<string, string>): void {
  expect(dataOf(AUTHORITY)).toEqual(authority);
  for (const key of CREDENTIALS) expect(textOf(key)).toBe(atob(authority[key]!));
  const certificate = new X509Certificate(textOf('server.pem'));
  expect(certificate.verify(new X509Certificate(textOf('ca.pem')).publicKey)).toBe(true);
  expect(certificate.checkPrivateKey(createPrivateKey(textOf('server.key')))).toBe(true);
  for (const name of ['ops', 'backup'])
    expect(policy().callers[name]).toEqual({ token: hashOf(textOf(`${name}.token`)) });
}

beforeAll(async () => {
  const standIn = await startApiStandIn(cleanup, {
    namespace: 'shop',
    objects: [],
    listener: (request, response) => void store.serve(request, response),
  });
  const variables = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: String(standIn.port) };
  api = await apiOfPod(variables, standIn.credentialsOf('secrets'));
});
beforeEach(() => {
  store = new SecretStore();
  allow('billing');
});
afterEach(() => void vi.useRealTimers().unstubAllEnvs());
afterAll(() => cleanup[Symbol.asyncDispose]());

describe('an installation', () => {
  it("stops retrying slow refusals before the Job's deadline", async () => {
    vi.useFakeTimers({ toFake: ['performance'] });
    const serve = store.serve.bind(store);
    let refusals = 0;
    vi.spyOn(store, 'serve').mockImplementation(async (request, response) => {
      if (request.method === 'GET') return serve(request, response);
      refusals++;
      vi.advanceTimersByTime(30_000);
      response.writeHead(500).end(JSON.stringify({ message: 'failed calling webhook "slow": timeout' }));
    });
    await expect(hook()).rejects.toThrow('failed calling webhook');
    expect(refusals).toBe(4);
  });

  it("creates both Secrets, and leaves the CA's key nowhere else", async () => {
    const scratch = await temporaryDirectory(cleanup);
    vi.stubEnv('TMPDIR', scratch);
    expect((await hook({ clusterDomain: 'corp' })).warnings).toEqual([]);
    expectDerivedFrom(dataOf(AUTHORITY));
    expect(Object.keys(dataOf(SERVERS))).toEqual([...CREDENTIALS, 'server.pem', 'server.key', 'policy.yaml']);
    const { subjectAltName } = new X509Certificate(textOf('server.pem'));
    expect(subjectAltName).toBe('DNS:*.zkl.shop.svc, DNS:zkl.shop.svc.corp, DNS:localhost');
    expect(policy()).toMatchObject({
      grants: [{ to: 'billing' }, { to: 'ops', allow: ['admin'] }, { to: 'backup', allow: ['read'] }],
      cluster: [{ to: ['ops', 'backup'], allow: ['operate'] }],
    });
    expect(readdirSync(scratch)).toEqual([]);
  });

  it('continues after a failure between its two writes', async () => {
    store.faults.set(`POST ${SERVERS}`, [403, {}]);
    await expect(hook()).rejects.toHaveProperty('effect', expect.stringContaining('wrote zkl-authority/ca.pem'));
    const authority = dataOf(AUTHORITY);
    store.faults.clear();
    await hook();
    expectDerivedFrom(authority);
  });

  it('repeats no write whose response was lost', async () => {
    store.unanswered.add(`POST ${AUTHORITY}`).add(`POST ${SERVERS}`);
    await hook();
    expect(writes()).toEqual([...store.unanswered]);
    expectDerivedFrom(dataOf(AUTHORITY));
  });

  it.each([`GET ${AUTHORITY}`, `POST ${AUTHORITY}`, `POST ${SERVERS}`])(
    'accepts the result of a run before its %s',
    async (request) => {
      let first: unknown;
      store.before.set(request, () => upgrade('newer').then(() => (first = structuredClone(store.objects))));
      await hook();
      expect(store.objects).toEqual(first);
      expectDerivedFrom(dataOf(AUTHORITY));
    },
  );

  it('makes no new credentials without --create', async () => {
    await expect(hook({ create: false })).rejects.toThrow('do not exist');
    expect(writes()).toEqual([]);
  });

  it('makes no new credentials for a cluster that has served', async () => {
    store.set('configmaps/zkl-begun', { data: {} });
    await expect(hook()).rejects.toThrow('do not exist');
    expect(writes()).toEqual([]);
  });

  it.each([{ name: '../pods' }, { policy: 'a?b' }, { clusterDomain: '' }, { policy: undefined }])(
    'refuses the option %o',
    async (options) => {
      await expect(hook(options)).rejects.toHaveProperty('name', 'UsageError');
      expect(store.requests).toEqual([]);
    },
  );
});

describe.each(['installation', 'upgrade'])('an invalid policy changes nothing in an %s', (step) => {
  it.each([
    ['{"grants":[{"to":"biling","path":"/","allow":["read"]}]}', /^"biling" is not a caller/],
    ['{"callers":{"ops":null}}', /ops is reserved/],
    ['{"callers":{"app":{"token":"hunter2"}}}', /as its hash/],
    ['{"grant":[]}', /"grant"/],
    ['{"grants":{}}', /are lists/],
    ['hunter2', /JSON object/],
  ])('%s', async (json, message) => {
    if (step === 'upgrade') await hook();
    const before = writes();
    store.set(POLICY, { data: { 'policy.json': json } });
    const run = hook();
    await expect(run).rejects.toThrow(message);
    await expect(run).rejects.not.toThrow('hunter2');
    expect(writes()).toEqual(before);
  });
});

describe('with both Secrets installed', () => {
  let authority: Record<string, string>;
  beforeEach(async () => {
    await hook();
    authority = dataOf(AUTHORITY);
    store.requests.length = 0;
  });

  it('an upgrade and its rollback change only the policy, and keep what others added', async () => {
    dataOf(SERVERS)['binary'] = '/v8A';
    store.objects.get(SERVERS)!.metadata['finalizers'] = ['example/keep'];
    const before = dataOf(SERVERS);
    expect((await upgrade('newer')).written).toEqual(['zkl/policy.yaml']);
    await upgrade('billing');
    expect(dataOf(SERVERS)).toEqual(before);
    expect(store.objects.get(SERVERS)!.metadata).toHaveProperty('finalizers');
  });

  it.each([
    [`GET ${SERVERS}`, 'newer'],
    [`GET ${POLICY}`, 'newer'],
    [`PUT ${SERVERS}`, 'newer'],
    // A rollback to the rules that the Secret still has.
    [`PUT ${SERVERS}`, 'billing'],
  ])('a hook that stalls before %s keeps the later policy for %s', async (request, caller) => {
    store.before.set(request, () => upgrade(caller));
    await upgrade('older');
    expect(Object.keys(policy().callers)).toEqual([caller, 'ops', 'backup']);
  });

  it('the CronJob renews only in the last 60 days, and needs only get and update', async () => {
    skipDays(304);
    await cron();
    expect(writes()).toEqual([]);
    skipDays(2);
    expect((await cron()).written).toEqual(RENEWED);
    expect(new Set(store.requests)).toEqual(new Set([`GET ${SERVERS}`, `GET ${AUTHORITY}`, `PUT ${SERVERS}`]));
    expectDerivedFrom(authority);
  });

  it('the CronJob follows the signing keys, and keeps the policy of an overlapping upgrade', async () => {
    await cron({ signingKeys: true });
    store.keyId = 'second';
    store.before.set(`PUT ${SERVERS}`, () => upgrade('newer'));
    expect((await cron({ signingKeys: true })).written).toEqual(['zkl/jwks.json']);
    expect(textOf('jwks.json')).toContain('second');
    expect(textOf('jwt.issuer')).toBe('https://issuer.example');
    expect(policy().callers).toHaveProperty('newer');
  });

  it('an invalid key set is not copied, and does not prevent a renewal', async () => {
    store.faults.set('GET /openid/v1/jwks', [200, { keys: [] }]);
    skipDays(400);
    await expect(cron({ signingKeys: true })).rejects.toHaveProperty('effect', `wrote ${RENEWED.join(', ')}`);
  });

  it('a copy in another namespace gets a certificate for it', async () => {
    await reconcileSecrets({ ...api, namespace: 'other' }, { name: 'zkl', policy: 'zkl-policy' });
    expect(new X509Certificate(textOf('server.pem')).checkHost('zkl-0.zkl.other.svc')).toBeDefined();
    expectDerivedFrom(authority);
  });

  it("only the hook rebuilds the servers' lost Secret, with the same credentials", async () => {
    store.objects.delete(SERVERS);
    await expect(cron()).rejects.toThrow('does not exist');
    await hook({ create: false });
    expectDerivedFrom(authority);
  });

  it.each(['ca.key', 'ops.token'])('nothing is rebuilt from a copy without %s', async (key) => {
    store.objects.delete(SERVERS);
    authority[key] = '';
    await expect(hook()).rejects.toThrow(key);
    expect(writes()).toEqual([]);
  });

  it.each(['lost', 'foreign'])('a %s CA is reported at once, and blocks only renewals', async (kind) => {
    store.objects.delete(AUTHORITY);
    if (kind === 'foreign') store.set(AUTHORITY, { data: await newAuthority() });
    await expect(cron({ signingKeys: true })).rejects.toHaveProperty('effect', 'wrote zkl/jwks.json, zkl/jwt.issuer');
    skipDays(350);
    expect(await upgrade('newer')).toEqual({
      written: ['zkl/policy.yaml'],
      warnings: [expect.stringContaining('cannot renew')],
    });
  });

  it('a CA that expires soon is reported, and signs only once more', async () => {
    skipDays(3_620);
    await expect(cron()).rejects.toThrow('the CA expires');
    await expect(cron()).rejects.toThrow('the CA expires');
    expect(writes()).toHaveLength(1);
  });

  it('a token that an operator has changed stays, and enters the policy', async () => {
    dataOf(SERVERS)['ops.token'] = btoa('rotated');
    expect(await hook()).toEqual({
      written: ['zkl/policy.yaml'],
      warnings: [expect.stringContaining('ops.token differs')],
    });
    expect(policy().callers['ops']).toEqual({ token: hashOf('rotated') });
  });

  it("neither a user's Secret nor another release's CA is taken for the servers' Secret", async () => {
    store.set(SERVERS, { data: dataOf(SERVERS) });
    for (const name of ['zkl', 'zkl-authority']) await expect(hook({ name })).rejects.toThrow('was not created');
    expect(writes()).toEqual([]);
  });

  it.each([
    [`GET ${SERVERS}`, 403, 1],
    [`GET ${SERVERS}`, 200, 1],
    [`GET ${POLICY}`, 404, 1],
    [`PUT ${SERVERS}`, 409, 1],
    [`PUT ${SERVERS}`, 504, 3],
  ])('%s with a lasting HTTP %d exits with %d, and does not quote the response', async (request, status, exitCode) => {
    store.faults.set(request, [status, 'hunter2']);
    const run = upgrade('newer');
    await expect(run).rejects.toMatchObject({ code: 'SECRETS_FAILED', exitCode });
    await expect(run).rejects.not.toThrow('hunter2');
    expect(store.requests.filter((line) => line === request)).toHaveLength(10);
  });

  it("quotes a webhook's refusal, without the parts of the Secret that it repeats", async () => {
    const data = dataOf(SERVERS);
    const secrets = ['ops.token', 'peer.secret', 'server.key'].map((key) => atob(data[key]!));
    const reason = 'admission webhook "labels.example" denied the request: the label team is required';
    for (const secret of secrets) {
      store.faults.set(`PUT ${SERVERS}`, [400, { kind: 'Status', message: `${reason} in ${secret} ${btoa(secret)}` }]);
      const error = (await upgrade('newer').catch((thrown: unknown) => thrown)) as { message: string; hint: string };
      expect(error.message).toContain(reason);
      for (const line of secret.split('\n').filter((text) => /^\S{8,}$/.test(text)))
        expect(error.message).not.toContain(line);
      expect(error.hint).toContain('admission rule');
    }
  });
});
