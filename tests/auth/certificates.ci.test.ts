import { readFileSync } from 'node:fs';
import { createClient } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { createClient as createSdk } from '@zkl/client-sdk';
import { AuthService, ZnodeService } from '@zkl/protocol';
import { writeAuthority, writeCertificate } from '@zkl/server/internal/certificates';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { codeOf, POLICY, startGuarded, tokenOf, watchOf, type Guarded } from './support.ts';

const cleanup = new Cleanup();
let guarded: Guarded;
let issue: (
  use: 'client' | 'server',
  names: string[],
) => Promise<{ caFile: string; certFile: string; keyFile: string }>;

beforeAll(async () => {
  const folder = await temporaryDirectory(cleanup);
  const authority = await writeAuthority({ folder });
  let count = 0;
  issue = async (use, names) => {
    const { certFile, keyFile } = await writeCertificate({ folder, authority, use, names, fileName: `n${count++}` });
    return { caFile: authority.certFile, certFile, keyFile };
  };
  const tls = { mode: 'optional', ...(await issue('server', ['127.0.0.1'])) } as const;
  guarded = await startGuarded(cleanup, { tls, corsAllowedOrigins: [] });
});
afterAll(() => cleanup[Symbol.asyncDispose]());

/** Returns transports for gRPC and Connect (HTTP/2 and 1.1) with a certificate for these names. */
async function transportsOf(...names: string[]) {
  const { caFile, certFile, keyFile } = await issue('client', names);
  const nodeOptions = { ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) };
  const baseUrl = guarded.baseUrl.replace('http', 'https');
  const sessionManager = new Http2SessionManager(baseUrl, {}, nodeOptions);
  cleanup.add(() => sessionManager.abort());
  return [
    createGrpcTransport({ baseUrl, sessionManager }),
    createConnectTransport({ baseUrl, sessionManager, httpVersion: '2' }),
    createConnectTransport({ baseUrl, nodeOptions, httpVersion: '1.1' }),
  ];
}

it.each([
  [['zkl:app', 'zkl:unknown'], undefined, 'app', 'OK'],
  [['zkl:apple', 'zkl:ap'], undefined, 'anyone', 'NO_AUTH'],
  [['zkl:app', 'zkl:ops'], undefined, '', 'CREDENTIALS_REFUSED'],
  [['zkl:app'], 'other', 'other', 'NO_AUTH'],
  [['zkl:app'], 'wrong', '', 'CREDENTIALS_REFUSED'],
])('a certificate for %j with the token of %s authenticates as %j', async (names, token, caller, code) => {
  const headers = token === undefined ? {} : { authorization: `Bearer ${tokenOf(token)}` };
  for (const transport of await transportsOf(...names)) {
    expect(await createClient(AuthService, transport).whoAmI({}, { headers })).toMatchObject({
      caller,
      certificateNames: names,
    });
    expect(await codeOf(createClient(ZnodeService, transport).get({ path: '/top/app' }, { headers }))).toBe(code);
  }
});

it('an SDK client gets the grants of its certificate', async () => {
  const endpoints = [`127.0.0.1:${guarded.server.address.port}`];
  await using client = createSdk({ endpoints, tls: await issue('client', ['zkl:app']), timeoutMs: 60_000 });
  await client.set('/top/app', 'mine');
  await expect(client.set('/top/apple', 'theirs')).rejects.toMatchObject({ code: 'NO_AUTH', outcome: 'rejected' });
});

it("the status reports the expiry of the server's certificate, and failed reloads", async () => {
  await using client = createSdk({
    endpoints: [guarded.baseUrl],
    credentials: { token: tokenOf('ops') },
    timeoutMs: 60_000,
  });
  await guarded.setPolicy(POLICY.replace(/ {2}app: .*/, ''));
  const { security } = await client.cluster.status();
  expect(security?.reloadsFailed).toEqual(['policy']);
  expect(security?.certificateExpiresAtMs).toBeGreaterThan(Date.now());
});

it('a server with TLS does not treat its http origin as its own origin', async () => {
  for (const transport of await transportsOf('zkl:app')) {
    const from = (origin: string) => codeOf(createClient(AuthService, transport).whoAmI({}, { headers: { origin } }));
    expect(await from(guarded.baseUrl.replace('http', 'https'))).toBe('OK');
    expect(await from(guarded.baseUrl)).toContain('permission_denied');
  }
});

it('watches end when the name of their certificate is removed from the policy', async () => {
  const watches = await Promise.all((await transportsOf('zkl:app')).map((transport) => watchOf(transport, '/top/app')));
  await guarded.setPolicy(POLICY.replace('zkl:app', 'zkl:new'));
  for (const { end } of watches) expect(await end).toBe('CREDENTIALS_REFUSED');
});
