/**
 * Creates and inspects X.509 certificates, so that setting up TLS needs neither `openssl` nor an
 * existing PKI.
 *
 * Only `@zkl/cli`, `@zkl/testing` and tests may import it. They require the exact version of the
 * server, so even a patch release may change it.
 */
export { altNameOf } from './alt-names.ts';
export { CertificateError } from './certificate-error.ts';
export {
  authorityFilesIn,
  ensureAuthority,
  ensureCertificate,
  writeAuthority,
  writeCertificate,
  type CertificateFiles,
  type WriteOptions,
} from './certificate-files.ts';
export { describeCertificates } from './describe-certificates.ts';
