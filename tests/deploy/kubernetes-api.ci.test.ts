/** Tests how the preStop hook reads its StatefulSet, with the Role of the manifests. */
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { AccessDenied, apiOfPod, readOrdinals } from '../../packages/cli/src/kubernetes/kubernetes-api.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startApiStandIn, type ApiStandIn } from './api-stand-in.ts';
import { find, parseManifests } from './manifests.ts';
import { readSource } from './support.ts';

const cleanup = new Cleanup();
const objects = parseManifests(readSource('deploy/kubernetes/cluster/servers.yaml'));
const account = find(objects, 'StatefulSet')!.spec!.template.spec!.serviceAccountName!;
let standIn: ApiStandIn;

const variables = () => ({ KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: String(standIn.port) });
const read = async (name = 'zkl', directory = standIn.credentialsOf(account)) =>
  readOrdinals(await apiOfPod(variables(), directory), name);

beforeAll(async () => void (standIn = await startApiStandIn(cleanup, { namespace: 'shop', objects })));
beforeEach(() => void (standIn.fault = undefined));
afterAll(() => cleanup[Symbol.asyncDispose]());

it("the pods' service account reads its own StatefulSet, and no other", async () => {
  expect(await read()).toEqual({ start: 0, replicas: 3 });
  await expect(read('other')).rejects.toThrow(AccessDenied);
  await expect(read('zkl', standIn.credentialsOf('default'))).rejects.toThrow(AccessDenied);
});

it.each([
  [404, '{}', { start: 0, replicas: 0 }],
  [200, '{"spec":{"replicas":3,"ordinals":{"start":2}}}', { start: 2, replicas: 3 }],
])('a Kubernetes API response of HTTP %d with %s gives the ordinals %j', async (status, body, ordinals) => {
  standIn.fault = [status, body];
  expect(await read()).toEqual(ordinals);
});

it.each([
  [503, '{}', 'HTTP 503'],
  [200, '<html>', 'no valid spec.replicas'],
  [200, '{"spec":{}}', 'no valid spec.replicas'],
  [200, '{"spec":{"replicas":-1}}', 'no valid spec.replicas'],
])('a Kubernetes API response of HTTP %d with %s is an error', async (status, body, message) => {
  standIn.fault = [status, body];
  await expect(read()).rejects.toThrow(message);
});

it('the preStop hook sends no token to an API server with a certificate of another CA', async () => {
  const other = await startApiStandIn(cleanup, { namespace: 'shop', objects });
  const requests = standIn.statuses.length;
  await expect(read('zkl', other.credentialsOf(account))).rejects.toThrow('certificate');
  expect(standIn.statuses).toHaveLength(requests);
});

it("the preStop hook has no default for the API's address or credentials", async () => {
  const directory = standIn.credentialsOf(account);
  for (const name of Object.keys(variables()))
    await expect(apiOfPod({ ...variables(), [name]: undefined }, directory)).rejects.toThrow('do not give the address');
  await expect(apiOfPod(variables(), `${directory}-missing`)).rejects.toThrow("cannot read the pod's service account");
});
