import { aclPermissions, readAuthIds, type AuthId, type CommandReader } from '@zkl/wire';
import type { AclTable, StoredAcl } from '../store/acl-table.ts';

/**
 * The most entries of distinct ACLs that one transaction may evaluate. It limits how long a single
 * write can stall every replica, and determines results, so it must be the same on all servers.
 */
const EVALUATED_ENTRIES_MAX = 1 << 18;

/** Checks one write of a ZooKeeper client against the ACLs of the znodes that it touches. */
export class AclGuard {
  readonly #acls: AclTable;
  readonly #write: CommandReader;
  #authIds: readonly AuthId[] | undefined;
  /** Without this cache, each step of a large transaction could evaluate the same large ACL. */
  #granted: Map<StoredAcl, number> | undefined;
  #evaluatedEntries = 0;

  constructor(acls: AclTable, write: CommandReader) {
    this.#acls = acls;
    this.#write = write;
  }

  get isOverLimit(): boolean {
    return this.#evaluatedEntries > EVALUATED_ENTRIES_MAX;
  }

  allows(node: number, permission: number): boolean {
    const acl = this.#acls.get(node);
    if (acl === undefined) return true;
    return ((this.#granted?.get(acl) ?? this.#evaluate(acl)) & permission) !== 0;
  }

  #evaluate(acl: StoredAcl): number {
    this.#authIds ??= readAuthIds(this.#write.bytes, this.#write.authIdsStart);
    const granted = aclPermissions(acl.entries, this.#authIds);
    (this.#granted ??= new Map()).set(acl, granted);
    this.#evaluatedEntries += acl.entries.length;
    return granted;
  }
}
