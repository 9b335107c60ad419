import type { TLSSocket } from 'node:tls';
import { expect, it } from 'vitest';
import { explainTlsError } from './tls-config-error.ts';

it('asks for the root when caFile has only an intermediate CA', () => {
  const error = Object.assign(new Error('unable to get issuer certificate'), { code: 'UNABLE_TO_GET_ISSUER_CERT' });
  const socket = { authorizationError: error } as unknown as TLSSocket;
  expect(explainTlsError(error, socket).message).toContain('add the self-signed root');
});

it("says where the server's intermediate CA belongs", () => {
  const error = Object.assign(new Error('unable to verify'), { code: 'UNABLE_TO_VERIFY_LEAF_SIGNATURE' });
  const socket = { authorizationError: error } as unknown as TLSSocket;
  expect(explainTlsError(error, socket).message).toContain("append that CA to the server's tls.certFile");
});
