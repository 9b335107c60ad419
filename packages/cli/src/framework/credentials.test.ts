import { expect, it } from 'vitest';
import { clientAccess } from './credentials.ts';
import { toSettings } from './arguments/resolve-settings.ts';

const LOCAL = { caFile: 'ca.pem', certFile: 'ops.pem', keyFile: 'ops.key' };

it('takes a flag before the connection string, and that before a variable', () => {
  const variables = { ZKL_CA_FILE: 'c', ZKL_CERT_FILE: 'c', ZKL_KEY_FILE: 'c', ZKL_TOKEN_FILE: '', ZKL_TOKEN: 't\n' };
  expect(
    clientAccess(toSettings({ caFile: 'a', endpoints: 'h:1?caFile=b&certFile=b&clearText=false' }, variables).access),
  ).toEqual({
    tls: { caFile: 'a', certFile: 'b', keyFile: 'c' },
    credentials: { token: 't', clearText: false },
  });
});

it('is ops of a local cluster only when nothing else is shown', () => {
  expect(clientAccess({}, LOCAL)).toEqual({ tls: LOCAL });
  expect(clientAccess({ tokenFile: 'f', token: 't' }, LOCAL)).toEqual({
    tls: { caFile: 'ca.pem' },
    credentials: { tokenFile: 'f' },
  });
  expect(clientAccess({ certFile: 'a', keyFile: 'b' }, LOCAL).tls).toEqual({ ...LOCAL, certFile: 'a', keyFile: 'b' });
  expect(clientAccess({})).toEqual({});
});

it('refuses half a pair, and a token in a connection string', () => {
  expect(() => clientAccess({ keyFile: 'b' }, LOCAL)).toThrow('must be given together');
  expect(() => toSettings({ endpoints: 'h:1?token=hidden' }, {})).toThrow(/^(?!.*hidden).*unknown option "token"/);
});

it('says how to pass a file that contains the certificate and its key', () => {
  const hint = expect.stringContaining('pass it twice') as string;
  expect(() => clientAccess({ certFile: 'bundle.pem' })).toThrow(expect.objectContaining({ hint }) as Error);
});
