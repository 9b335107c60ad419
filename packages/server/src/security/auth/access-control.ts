import type { WatchedFiles } from '../../base/watched-files.js';
import { AuditLog } from '../audit-log.js';
import type { Logger } from '../../base/logger.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import { securityOf } from '../tls/socket-security.js';
import { ANYONE } from './caller.js';
import type { Origin, Trust } from './identify.js';
import { parseKeySet } from './key-set.js';
import { parsePolicy, parsePolicyInTurns } from './parse-policy.js';
import { Permit, type PermitIssuer } from './permit.js';
import { Policy } from './policy.js';
import { logWarnings, statusOf, type PolicyStatus } from './policy-status.js';
import { Refusals } from './refusals.js';
import { SignedTokens } from './signed-tokens.js';
import { bearerOf, looksSigned, readToken, type ShownToken } from './tokens.js';

/** A socket, or what node:http2 hands out in its place. */
type ClientSocket = { readonly remoteAddress?: string | undefined } | undefined;

/** What a server without a policy goes by. */
const NO_POLICY = new Policy({
  digest: '',
  enforce: false,
  callers: new Set(),
  owners: { certificate: new Map(), token: new Map(), subject: new Map() },
  groups: new Map(),
  grants: [{ to: ANYONE, path: '/', allow: ['admin'], line: 0 }],
  cluster: [{ to: ANYONE, allow: ['operate'], line: 0 }],
});

/** Keeps the policy and the keys of a server in force, and gives each client its permit. */
export class AccessControl implements PermitIssuer {
  readonly audit: AuditLog;
  readonly refusals: Refusals;
  readonly held = new Set<Permit>();
  readonly hasPolicy: boolean;
  /** False when there is nothing to check or to audit. Then calls have no permit, and no cost. */
  readonly isActive: boolean;
  readonly #options: ServerOptions;
  readonly #logger: Logger;
  #trust: Trust;

  /** @throws {@link ServerError} `CONFIGURATION` when a file cannot be used. */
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

  /** The permit of a direct connection, which may show a token later. */
  ofConnection(socket: ClientSocket): Permit | undefined {
    return this.isActive ? new Permit(this, originOf(socket)) : undefined;
  }

  /** The permit of an HTTP request. It is a promise only when a signature has to be checked. */
  ofRequest(socket: ClientSocket, authorization: string | undefined): Permit | Promise<Permit> {
    const origin = originOf(socket);
    const text = this.hasPolicy ? bearerOf(authorization) : undefined;
    const token = text === undefined ? undefined : this.check(text, origin);
    if (token instanceof Promise) return token.then((checked) => new Permit(this, origin, checked));
    return new Permit(this, origin, token);
  }

  check(text: string, { address }: Origin): ShownToken | Promise<ShownToken> {
    const { policy, signed } = this.#trust;
    const token = readToken(text);
    if (!('hash' in token) || policy.content.owners.token.has(token.hash) || !looksSigned(text)) return token;
    return (
      signed?.check(text, token.hash, address) ?? {
        by: 'jwt',
        problem: 'This server takes no signed tokens: it has no auth.jwksFile.',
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
      parseInTurns: (texts) => parsePolicyInTurns(texts['auth.policyFile'], file),
      onChange: (policy) => {
        this.#change({ ...this.#trust, policy }, 'ReloadPolicy', file);
        this.#warn();
      },
    }).value;
  }

  #watchKeys(files: WatchedFiles): SignedTokens | undefined {
    const { jwksFile: file, jwtIssuer, jwtAudience } = this.#options.auth;
    if (file === undefined || jwtIssuer === undefined || jwtAudience === undefined) return undefined;
    const signed = new SignedTokens(jwtIssuer, jwtAudience);
    const { value } = files.watch({
      what: 'jwks',
      files: { 'auth.jwksFile': file },
      parse: (texts) => parseKeySet(texts['auth.jwksFile'], file),
      onChange: (keys) => {
        signed.setKeys(keys);
        this.#change({ ...this.#trust }, 'ReloadKeys', file);
      },
    });
    signed.setKeys(value);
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
    // A socket that takes both families writes IPv4 addresses in the form of IPv6.
    return { encrypted, certificate, address: socket?.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '') };
  } catch {
    // The proxy of an HTTP/2 session throws once its socket is gone.
    return { encrypted, certificate, address: undefined };
  }
}
