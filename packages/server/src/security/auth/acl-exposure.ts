import type { ZnodeStateMachine } from '@zkl/state-machine';
import { isOpenAcl, OPEN_ACL } from '@zkl/wire';
import { shownPath } from '../../base/errors/request-failure.ts';
import type { Logger } from '../../base/logging/logger.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import { isDiscardedRead } from '../../base/errors/snapshot-still-loading.ts';
import type { AccessControl } from './access-control.ts';
import { ANYONE } from './caller.ts';
import type { Policy } from './policy.ts';
import { aclBypass } from './policy-status.ts';

/** The search yields to the event loop after this many znodes. */
const SLICE_PATHS = 2_000;

type Dependencies = { readonly options: ServerOptions; readonly logger: Logger; readonly accessControl: AccessControl };

/**
 * Finds ZooKeeper ACLs that protect nothing, because the policy or the options changed after they
 * were accepted. A server with `zookeeper.enabled` off has the same data, so it needs this too.
 */
export class AclExposure {
  readonly #dependencies: Dependencies;
  readonly #state: ZnodeStateMachine;
  #searched: Policy | undefined;
  #path: string | undefined;

  constructor(dependencies: Dependencies, state: ZnodeStateMachine) {
    this.#dependencies = dependencies;
    this.#state = state;
  }

  /** Whether such an ACL was found. Searches again if the policy changed or that ACL is gone. */
  check(): boolean {
    const { policy } = this.#dependencies.accessControl.trust;
    const isGone = this.#path !== undefined && isOpenAcl(this.#state.aclOf(this.#path) ?? OPEN_ACL);
    if (isGone || (policy !== this.#searched && this.#state.aclCount > 0)) {
      this.#searched = policy;
      this.#path = undefined;
      const roots = ['/', ...policy.caller(ANYONE).grants.map(({ path }) => path)];
      const isAnyOpen = roots.some((path) => aclBypass(this.#dependencies.options, policy, path) !== undefined);
      if (isAnyOpen) this.#search(policy, this.#state.pathsWithAcl());
    }
    return this.#path !== undefined;
  }

  #search(policy: Policy, paths: Iterator<string>): void {
    const { options, logger } = this.#dependencies;
    for (let count = 0; count < SLICE_PATHS; count++) {
      const next = paths.next();
      if (next.done === true || policy !== this.#searched) return;
      const bypass = aclBypass(options, policy, next.value);
      if (bypass === undefined) continue;
      this.#path = next.value;
      const message = `a znode has a ZooKeeper ACL, but ${bypass}`;
      return logger.warn({ event: 'acl_unprotected', path: shownPath(next.value) }, message);
    }
    setTimeout(() => this.#continue(policy, paths), 0).unref();
  }

  #continue(policy: Policy, paths: Iterator<string>): void {
    try {
      this.#search(policy, paths);
    } catch (error) {
      if (!isDiscardedRead(error)) throw error;
      // The next check searches the tree that replaces this one.
      this.#searched = undefined;
    }
  }
}
