/**
 * Authentication and authorization of clients. Anyone who can write to a coordination service can
 * steal locks and change configuration, so a policy file maps credentials (client certificates,
 * bearer tokens, JWTs) to named callers, and grants them rights on subtrees and on the cluster.
 * Each connection or request gets a `Permit` that checks its calls. The policy is reloaded at run
 * time, and a change also applies to open connections. Encryption is in `../tls`.
 */

import type { WatchedFiles } from '../../base/files/watched-files.ts';
import { AuditLog } from '../audit-log.ts';
import type { Logger } from '../../base/logging/logger.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import { securityOf } from '../tls/socket-security.ts';
import { ANYONE } from './caller.ts';
import type { Origin, Trust } from './identify-caller.ts';
import { parseKeySet, type KeySet } from './key-set.ts';
import { parsePolicy, parsePolicyAsync } from './parse-policy.ts';
import { Permit, type PermitIssuer } from './permit.ts';
import { Policy } from './policy.ts';
import { logWarnings, statusOf, type PolicyStatus } from './policy-status.ts';
import { Refusals } from './denied-call-tracker.ts';
import { JwtVerifier } from './jwt-verifier.ts';
import { bearerOf, looksSigned, readToken, type PresentedToken } from './bearer-tokens.ts';

/** A socket, or the proxy that node:http2 exposes instead of one. */
type ClientSocket = { readonly remoteAddress?: string | undefined } | undefined;

/** The policy of a server that has no policy file: everyone has all rights. */
const NO_POLICY = new Policy({
  digest: '',
  enforce: false,
  callers: new Set(),
  owners: { certificate: new Map(), token: new Map(), subject: new Map() },
  groups: new Map(),
  grants: [{ to: ANYONE, path: '/', allow: ['admin'], line: 0 }],
  cluster: [{ to: ANYONE, allow: ['operate'], line: 0 }],
});

/** Loads and reloads the policy and the JWT keys, and issues a permit to each client. */
export class AccessControl implements PermitIssuer {
  readonly audit: AuditLog;
  readonly refusals: Refusals;
  readonly held = new Set<Permit>();
  readonly hasPolicy: boolean;
  /**
   * False if there is no policy and writes are not audited. Calls then get no permit, and skip all
   * checks.
   */
  readonly isActive: boolean;
  readonly #options: ServerOptions;
  readonly #logger: Logger;
  #trust: Trust;

  /**
   * @throws {@link ServerError} `CONFIGURATION` if the policy or the key set is unreadable or
   *   invalid.
   */
  constructor(options: ServerOptions, logger: Logger, files: WatchedFiles) {
    this.#options = options;
    this.#logger = logger;
    this.audit = new AuditLog(options.audit.level, logger);
    this.refusals = new Refusals(this.audit, logger);
    this.hasPolicy = options.auth.policyFile !== undefined;
    this.isActive = this.hasPolicy || this.audit.wantsChanges;
    this.#trust = { policy: this.#watchPolicy(files), signed: this.#watchKeys(files) };
    this.#warn();
  }

  get trust(): Trust {
    return this.#trust;
  }

  get status(): PolicyStatus {
    return statusOf(this.#options, this.#trust.policy.content);
  }

  /**
   * Creates the permit of a connection that uses zkl's direct protocol or ZooKeeper's. The client
   * may present a bearer token later.
   */
  ofConnection(socket: ClientSocket, isZooKeeper = false): Permit | undefined {
    return this.isActive ? new Permit(this, { ...originOf(socket), isZooKeeper }) : undefined;
  }

  /**
   * Creates the permit of an HTTP request. Returns a promise only if a JWT signature must be
   * verified.
   */
  ofRequest(socket: ClientSocket, authorization: string | undefined): Permit | Promise<Permit> {
    const origin = originOf(socket);
    const text = this.hasPolicy ? bearerOf(authorization) : undefined;
    const token = text === undefined ? undefined : this.check(text, origin);
    if (token instanceof Promise) return token.then((checked) => new Permit(this, origin, checked));
    return new Permit(this, origin, token);
  }

  check(text: string, { address }: Origin): PresentedToken | Promise<PresentedToken> {
    const { policy, signed } = this.#trust;
    const token = readToken(text);
    if (!('hash' in token) || policy.content.owners.token.has(token.hash) || !looksSigned(text)) return token;
    return (
      signed?.check(text, token.hash, address) ?? {
        by: 'jwt',
        problem: 'This server does not accept JWTs, because auth.jwksFile is not set.',
      }
    );
  }

  stop(): void {
    this.audit.stop();
  }

  #watchPolicy(files: WatchedFiles): Policy {
    const file = this.#options.auth.policyFile;
    if (file === undefined) return NO_POLICY;
    return files.watch({
      what: 'policy',
      files: { 'auth.policyFile': file },
      parse: (texts) => parsePolicy(texts['auth.policyFile'], file),
      parseAsync: (texts) => parsePolicyAsync(texts['auth.policyFile'], file),
      onChange: (policy) => {
        this.#change({ ...this.#trust, policy }, 'ReloadPolicy', file);
        this.#warn();
      },
    }).value;
  }

  #watchKeys(files: WatchedFiles): JwtVerifier | undefined {
    const { jwksFile: file, jwtIssuer, jwtAudience } = this.#options.auth;
    if (file === undefined || jwtIssuer === undefined || jwtAudience === undefined) return undefined;
    const signed = new JwtVerifier(jwtIssuer, jwtAudience);
    const take = ({ keys, warning }: KeySet): void => {
      signed.setKeys(keys);
      if (warning !== undefined) this.#logger.warn({ event: 'jwks_keys_unusable' }, warning);
    };
    const { value } = files.watch({
      what: 'jwks',
      files: { 'auth.jwksFile': file },
      parse: (texts) => parseKeySet(texts['auth.jwksFile'], file),
      onChange: (keySet) => {
        take(keySet);
        this.#change({ ...this.#trust }, 'ReloadKeys', file);
      },
    });
    take(value);
    return signed;
  }

  #change(trust: Trust, method: string, file: string): void {
    this.#trust = trust;
    this.audit.changed({ caller: '(server)', method, path: file });
    for (const permit of this.held) permit.refresh();
  }

  #warn(): void {
    logWarnings(this.#logger, this.#options, this.#trust.policy.content);
  }
}

function originOf(socket: ClientSocket): Origin {
  const { encrypted, certificate } = securityOf(socket);
  try {
    // A dual-stack socket reports IPv4 addresses as `::ffff:a.b.c.d`. Remove the prefix.
    return { encrypted, certificate, address: socket?.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '') };
  } catch {
    // The socket proxy of an HTTP/2 session throws after the socket has closed.
    return { encrypted, certificate, address: undefined };
  }
}
