import { ANYONE, Caller, type ClusterGrant, type PathGrant } from './caller.js';

export const CREDENTIAL_KINDS = ['certificate', 'token', 'subject'] as const;
export type CredentialKind = (typeof CREDENTIAL_KINDS)[number];

/** What a policy file says, checked. */
export interface PolicyContent {
  /** The first 8 digits of the SHA-256 of its text. */
  readonly digest: string;
  readonly enforce: boolean;
  readonly callers: ReadonlySet<string>;
  /** The name of the caller that each credential makes. */
  readonly owners: Readonly<Record<CredentialKind, ReadonlyMap<string, string>>>;
  /** The members of each group: callers, groups or `anyone`. */
  readonly groups: ReadonlyMap<string, readonly string[]>;
  readonly grants: readonly PathGrant[];
  readonly cluster: readonly ClusterGrant[];
}

/** One version of the policy. It makes a caller when that is first asked for. */
export class Policy {
  readonly content: PolicyContent;
  readonly #callers = new Map<string, Caller>();

  constructor(content: PolicyContent) {
    this.content = content;
  }

  /** @param name - A caller of this policy, or `anyone`. */
  caller(name: string): Caller {
    let caller = this.#callers.get(name);
    if (caller === undefined) this.#callers.set(name, (caller = this.#make(name)));
    return caller;
  }

  #make(name: string): Caller {
    const { groups, grants, cluster } = this.content;
    const names = new Set([name, ANYONE]);
    // The loop also visits what it adds, and so finds the groups of groups.
    for (const member of names) {
      for (const [group, members] of groups) if (members.includes(member)) names.add(group);
    }
    return new Caller(
      name,
      [...names].filter((one) => groups.has(one)),
      grants.filter(({ to }) => names.has(to)),
      cluster.filter(({ to }) => names.has(to)),
    );
  }
}
