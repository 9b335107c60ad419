import { expect, it, vi } from 'vitest';
import { silentLogger } from '../../base/logging/logger.ts';
import type { ClusterView } from '../cluster-view.ts';
import { Protections } from './security-downgrade-guard.ts';
import type { ReplicaCore } from '../replica-core.ts';

/** Starts a member that cannot reach its peers, with all protections or with none. */
function startAlone(isProtected: boolean, stored: string): { note: unknown; withhold: unknown } {
  const [note, withhold] = [vi.fn(() => Promise.resolve()), vi.fn()];
  const core = {
    options: { auth: {}, tls: { mode: isProtected ? 'required' : 'off', clientCertificates: 'required' } },
    membership: { selfId: 1, voters: [1, 2, 3], onChange: vi.fn() },
    transport: { on: vi.fn() },
    logStore: { notes: new Map([['protections', stored]]), note },
    logger: silentLogger,
  } as unknown as ReplicaCore;
  const protections = new Protections(core, { withhold } as unknown as ClusterView, () => isProtected);
  protections.start();
  protections.stop();
  return { note, withhold };
}

it('stores and obeys the same keys as release 0.4', () => {
  expect(startAlone(true, '').note).toHaveBeenCalledWith({ protections: 'a policy,TLS,client certificates' });
  expect(startAlone(false, '').withhold).not.toHaveBeenCalled();
  for (const [key, option] of Object.entries({ 'a policy': 'auth.policyFile', TLS: 'tls.mode' }))
    expect(startAlone(false, key).withhold).toHaveBeenCalledWith('unprotected', expect.stringContaining(option));
});
