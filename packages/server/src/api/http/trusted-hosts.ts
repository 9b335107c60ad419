import { isIP } from 'node:net';
import { hostname } from 'node:os';

/**
 * Top-level names that the public DNS will never hold (RFC 6761, RFC 8375, ICANN's `internal`), and
 * those that Kubernetes gives its services.
 */
const PRIVATE_SUFFIXES = ['.localhost', '.internal', '.home.arpa', '.test', '.svc', '.cluster.local'];

/**
 * Hosts that nobody outside can make point at this server. A page is read by whoever holds its host
 * name, and its browser looks that name up again and again: one that is changed to an address of
 * this server would read here as if the page had come from here.
 */
export class TrustedHosts {
  readonly #names: ReadonlySet<string>;
  readonly #suffixes: readonly string[];
  readonly #isOpen: boolean;

  /** `allowed`: names; `.example.org` for all below it; `*` for any. */
  constructor(allowed: Iterable<string>) {
    const names = [...allowed].map(normalized);
    this.#isOpen = names.includes('*');
    this.#names = new Set([...names, normalized(hostname())]);
    this.#suffixes = [...PRIVATE_SUFFIXES, ...names.filter((name) => name.startsWith('.'))];
  }

  /** `host`: without a port; IPv6 with its brackets or without. */
  has(host: string): boolean {
    const name = normalized(host);
    if (this.#isOpen || isIP(name) !== 0 || this.#names.has(name)) return true;
    // A name without a dot is of this network, or of this machine: `localhost`, a service of a
    // compose file.
    return name !== '' && (!name.includes('.') || this.#suffixes.some((suffix) => name.endsWith(suffix)));
  }
}

/** Without case, brackets, and the dot that ends a full name. */
function normalized(host: string): string {
  return host
    .toLowerCase()
    .replace(/^\[(.*)\]$/, '$1')
    .replace(/(?<=[^.])\.$/, '');
}
