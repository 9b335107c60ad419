import { isIP } from 'node:net';
import { hostname } from 'node:os';

/**
 * Domain suffixes that the public DNS will never resolve (RFC 6761, RFC 8375, ICANN's `internal`),
 * and those of Kubernetes services.
 */
const PRIVATE_SUFFIXES = ['.localhost', '.internal', '.home.arpa', '.test', '.svc', '.cluster.local'];

/**
 * The host names that are safe from DNS rebinding, because no outsider controls their DNS records.
 * In that attack, the owner of a web page points the page's own host name at this server. The
 * browser then treats the server as the page's origin, and lets the page read from it.
 */
export class TrustedHosts {
  readonly #names: ReadonlySet<string>;
  readonly #suffixes: readonly string[];
  readonly #isOpen: boolean;

  /**
   * @param allowed - Host names. `.example.org` matches all its subdomains, and `*` matches any
   *   name.
   */
  constructor(allowed: Iterable<string>) {
    const names = [...allowed].map(normalized);
    this.#isOpen = names.includes('*');
    this.#names = new Set([...names, normalized(hostname())]);
    this.#suffixes = [...PRIVATE_SUFFIXES, ...names.filter((name) => name.startsWith('.'))];
  }

  /** @param host - A name or IP address without a port. An IPv6 address may be in brackets. */
  has(host: string): boolean {
    const name = normalized(host);
    if (this.#isOpen || isIP(name) !== 0 || this.#names.has(name)) return true;
    // A name without a dot is local to this machine or network, such as `localhost` or a Docker
    // Compose service.
    return name !== '' && (!name.includes('.') || this.#suffixes.some((suffix) => name.endsWith(suffix)));
  }
}

/** Lowercases a host name, and strips IPv6 brackets and a trailing dot. */
function normalized(host: string): string {
  return host
    .toLowerCase()
    .replace(/^\[(.*)\]$/, '$1')
    .replace(/(?<=[^.])\.$/, '');
}
