import { ANYONE, Caller, type ClusterGrant, type PathGrant } from './caller.ts';

export const CREDENTIAL_KINDS = ['certificate', 'token', 'subject'] as const;
export type CredentialKind = (typeof CREDENTIAL_KINDS)[number];

/** The validated content of a policy file. */
export interface PolicyContent {
  /** The first 8 hex digits of the SHA-256 of the file's text. */
  readonly digest: string;
  readonly enforce: boolean;
  readonly callers: ReadonlySet<string>;
  /** For each kind of credential, a map from the credential to the name of its caller. */
  readonly owners: Readonly<Record<CredentialKind, ReadonlyMap<string, string>>>;
  /** The members of each group: callers, groups or `anyone`. */
  readonly groups: ReadonlyMap<string, readonly string[]>;
  readonly grants: readonly PathGrant[];
  readonly cluster: readonly ClusterGrant[];
}

/** One immutable version of the policy. `Caller` objects are built on first use and cached. */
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
    // Iterating over a Set also visits the entries added meanwhile, so this resolves nested groups.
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
