import { silentLogger } from '../base/logging/logger.ts';
import { AuditLog } from '../security/audit-log.ts';
import { ANYONE } from '../security/auth/caller.ts';
import type { Trust } from '../security/auth/identify-caller.ts';
import { Permit } from '../security/auth/permit.ts';
import { Policy } from '../security/auth/policy.ts';
import { Refusals } from '../security/auth/denied-call-tracker.ts';
import type { PathRight } from '../security/auth/rights.ts';
import { readToken } from '../security/auth/bearer-tokens.ts';

/** An anonymous client under a policy that a unit test can change. */
export interface TestPermit {
  readonly permit: Permit;
  /** Replaces the policy by one that gives the client access to this subtree only. */
  readonly grantOnly: (path: string) => void;
  /** True while anything is subscribed to changes of the permit. */
  readonly isObserved: () => boolean;
}

/** Creates a client that has this right in the subtree at `path`, and has no cluster grants. */
export function permitFor(path: string, right: PathRight = 'admin', enforce = true): TestPermit {
  const audit = new AuditLog('off', silentLogger);
  const refusals = new Refusals(audit, silentLogger);
  const issuer = {
    trust: trustOf(path, right, enforce),
    audit,
    refusals,
    held: new Set<Permit>(),
    hasPolicy: true,
    check: readToken,
  };
  const permit = new Permit(issuer, { address: '127.0.0.1', encrypted: false, certificate: undefined });
  const grantOnly = (other: string): void => {
    issuer.trust = trustOf(other, right, enforce);
    permit.refresh();
  };
  return { permit, grantOnly, isObserved: () => issuer.held.size > 0 };
}

function trustOf(path: string, right: PathRight, enforce: boolean): Trust {
  const policy = new Policy({
    digest: '',
    enforce,
    callers: new Set(),
    owners: { certificate: new Map(), token: new Map(), subject: new Map() },
    groups: new Map(),
    grants: [{ to: ANYONE, path, allow: [right], line: 0 }],
    cluster: [],
  });
  return { policy, signed: undefined };
}
