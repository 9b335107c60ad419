/** The parts of the options' schema for TLS, authentication and the audit log. */
import { z } from 'zod';
import { AUDIT_LEVELS } from './audit-levels.ts';
import { choice, optionalChoice, optionalText } from './option-kinds.ts';

export const FILE = /^[^\0]{1,4096}$/;

/** TLS for client connections and for peer connections. */
export const tlsSchema = z.strictObject({
  mode: choice(
    ['off', 'optional', 'required', 'auto'],
    'off',
    'Whether the port uses TLS. optional: plaintext is accepted too, for a migration. required: plaintext is rejected. auto: like required, with certificates that the server generates in its data directory; only for a single-server cluster.',
  ),
  certFile: optionalText(
    FILE,
    'a path',
    'none',
    'PEM file with the certificate of this server, followed by its chain.',
  ),
  keyFile: optionalText(FILE, 'a path', 'none', 'PEM file with the private key for `tls.certFile`.'),
  caFile: optionalText(
    FILE,
    'a path',
    'none',
    'PEM file with the CAs that sign the certificates of clients and other servers.',
  ),
  peers: optionalChoice(
    ['off', 'optional', 'required'],
    'required if `tls.mode` is required; optional if it is optional and there is a `caFile`; else off',
    'TLS between servers. optional: fall back to plaintext when TLS to a peer fails. required: never open or accept a plaintext peer connection; needs `tls.caFile`.',
  ),
  clientCertificates: optionalChoice(
    ['none', 'optional', 'required'],
    '"optional" if `tls.caFile` is set or `tls.mode` is "auto", otherwise "none"',
    'Whether clients must present a certificate. A certificate that is not signed by a CA in `tls.caFile` is rejected.',
  ),
});

const CLAIM = /^.{1,1024}$/;

/** Authentication and authorization of clients. */
export const authSchema = z.strictObject({
  policyFile: optionalText(
    FILE,
    'a path',
    'none: every client has full access',
    'YAML file that lists the callers and their grants. Must be the same on every server. Reloaded when it changes.',
  ),
  jwksFile: optionalText(
    FILE,
    'a path',
    'none',
    'JSON Web Key Set with the public keys that verify JWT bearer tokens. Reloaded when it changes.',
  ),
  jwtIssuer: optionalText(CLAIM, '1 .. 1,024 characters', 'none', 'Required issuer (`iss`) of a JWT.'),
  jwtAudience: optionalText(CLAIM, '1 .. 1,024 characters', 'none', 'Required audience (`aud`) of a JWT.'),
});

/** Options of the audit log. */
export const auditSchema = z.strictObject({
  level: choice(
    AUDIT_LEVELS,
    'refused',
    'Which calls are logged as `audit` events, regardless of `logLevel`. refused: calls that lack a grant or have invalid credentials. changes: also writes, backups, and changes to the cluster and its policy.',
  ),
});
