import { createHash } from 'node:crypto';
import { aclPermissions, normalizeAcl, OPEN_ACL, SUPER_AUTH_ID, type Acl, type AuthId } from '@zkl/wire';
import type { Link } from '../host-interface.ts';
import type { JuteReader } from '../jute.ts';

/** Every write carries the connection's auth IDs, so their size is limited. */
const USER_BYTES_MAX = 256;

/** The identities that one connection has for ACLs. They do not move with the session. */
export class AuthIds {
  /** Those of the socket, then those added by auth requests. */
  own: readonly AuthId[];
  readonly #link: Link;
  readonly #countMax: number;
  /** One request or block can refer to the same large ACL tens of thousands of times. */
  readonly #granted = new Map<Acl, number>();

  constructor(link: Link, addedMax: number) {
    this.#link = link;
    this.own = link.socketAuthIds;
    this.#countMax = this.own.length + addedMax;
  }

  /** The auth IDs that ACLs are checked against. The access policy can change them at any time. */
  get effective(): readonly AuthId[] {
    return this.#link.isSuper ? [SUPER_AUTH_ID] : this.own;
  }

  /** Whether the ACL grants at least one of these permissions. */
  allows(acl: Acl, permissions: number): boolean {
    if (acl === OPEN_ACL || this.#link.isSuper) return true;
    if (!this.#granted.has(acl)) this.#granted.set(acl, aclPermissions(acl, this.own));
    return (this.#granted.get(acl)! & permissions) !== 0;
  }

  /** Must be called regularly, or each connection would remember every ACL of the tree. */
  clearCache(): void {
    if (this.#granted.size > 0) this.#granted.clear();
  }

  /** Replaces the scheme `auth` by the digests and certificate. Undefined if the ACL is invalid. */
  resolveAcl(entries: Acl): Acl | undefined {
    const authenticated = this.own.filter(({ scheme }) => scheme !== 'ip');
    const expanded = new Set<number>();
    const resolved = [];
    for (const entry of entries) {
      const { scheme, permissions } = entry;
      if (scheme !== 'auth') resolved.push(entry);
      else if (authenticated.length === 0) return undefined;
      else if (!expanded.has(permissions)) {
        expanded.add(permissions);
        resolved.push(...authenticated.map((authId) => ({ ...authId, permissions })));
      }
    }
    return normalizeAcl(resolved);
  }

  /**
   * Decodes an auth request. Returns whether it succeeds or, for a new digest, a function that
   * finds out. A digest always becomes an auth ID, and its password may also be a caller's token.
   */
  decodeAuth(body: JuteReader): boolean | (() => Promise<boolean>) {
    body.int();
    const scheme = body.text();
    const credentials = body.text();
    if (scheme !== 'digest') return this.own.some((authId) => authId.scheme === scheme);
    const user = digestUser(credentials);
    const id = `${user}:${createHash('sha1').update(credentials).digest('base64')}`;
    if (this.own.some((authId) => authId.scheme === scheme && authId.id === id)) return true;
    if (Buffer.byteLength(user) > USER_BYTES_MAX || this.own.length >= this.#countMax) return false;
    return async () => {
      if (!(await this.#link.authenticate(credentials.slice(credentials.indexOf(':') + 1)))) return false;
      // The copy keeps a long password from staying in memory as the source of a substring.
      this.own = [...this.own, { scheme, id: Buffer.from(id).toString() }];
      this.clearCache();
      return true;
    };
  }
}

/** The user name in `user:password` or `user:hash`. */
export function digestUser(text: string): string {
  return text.split(':', 1)[0]!;
}
