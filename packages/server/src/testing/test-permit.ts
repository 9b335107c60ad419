import { silentLogger } from '../base/logging/logger.js';
import { AuditLog } from '../security/audit-log.js';
import { ANYONE } from '../security/auth/caller.js';
import type { Trust } from '../security/auth/identify-caller.js';
import { Permit } from '../security/auth/permit.js';
import { Policy } from '../security/auth/policy.js';
import { Refusals } from '../security/auth/denied-call-tracker.js';
import type { PathRight } from '../security/auth/rights.js';
import { readToken } from '../security/auth/bearer-tokens.js';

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
