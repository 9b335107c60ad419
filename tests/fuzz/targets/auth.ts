import { createHash, createPrivateKey, createPublicKey, sign } from 'node:crypto';
import { ServerError } from '@zkl/server';
import {
  CommandReader,
  decodeCommand,
  encodeCommand,
  isSequential,
  isValidPath,
  type Command,
  type TransactionOperation,
} from '@zkl/wire';
import * as fc from 'fast-check';
import { explain } from '../../../packages/server/src/security/auth/explain-policy.ts';
import { identify } from '../../../packages/server/src/security/auth/identify-caller.ts';
import { parseKeySet } from '../../../packages/server/src/security/auth/key-set.ts';
import { missingRightForCommand } from '../../../packages/server/src/security/auth/missing-rights.ts';
import { parsePolicy } from '../../../packages/server/src/security/auth/parse-policy.ts';
import { JwtVerifier } from '../../../packages/server/src/security/auth/jwt-verifier.ts';
import { bearerOf, looksSigned, readToken } from '../../../packages/server/src/security/auth/bearer-tokens.ts';
import { formatLease, parseLease, secretOf } from '../../../packages/server/src/coordination/lock-service/lease.ts';
import { bytesOfText, codeOf, must, textOf, type FuzzTarget } from '../engine/target.ts';

const inAuth = (...files: string[]): string[] => files.map((file) => `packages/server/src/security/auth/${file}.ts`);

const POLICY = `enforce: true
callers:
  app: { token: "sha256:${createHash('sha256').update('sesame').digest('hex')}" }
  job:
    subject: [job, "old job"]
groups: { all: [app, job] }
grants:
  - { to: all, path: /app, allow: [admin] } # a comment
cluster: [{ "to": "anyone", "allow": "observe" }]
`;
const policy = parsePolicy(POLICY, 'policy');

/** The Ed25519 key whose seed is all zeros, so that a run can be repeated. */
const key = createPrivateKey({
  key: Buffer.from('302e020100300506032b657004220420'.padEnd(96, '0'), 'hex'),
  format: 'der',
  type: 'pkcs8',
});
const KEY_SET = JSON.stringify({ keys: [createPublicKey(key).export({ format: 'jwk' })] });
const CLAIMS = [{ alg: 'EdDSA' }, { iss: 'i', aud: 'a', sub: 'job', exp: 2 ** 40 }]
  .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
  .join('.');
const JWT = `${CLAIMS}.${sign(null, Buffer.from(CLAIMS), key).toString('base64url')}`;
const signed = new JwtVerifier('i', 'a');
signed.setKeys(parseKeySet(KEY_SET, 'keys').keys);

const policyFile: FuzzTarget = {
  name: 'server-policy',
  covers: inAuth('parse-policy', 'yaml-reader'),
  valid: fc.constant(bytesOfText(POLICY)),
  inputBytesMax: 2_048,
  runs: 250,
  timeMsMax: 1_000,
  run: (input) => {
    try {
      const read = parsePolicy(textOf(input), 'policy');
      must(read.content.enforce || /false/i.test(textOf(input)), 'a policy that is not enforced, unasked');
      for (const name of read.content.callers) explain(read, name, '/app');
      return 'ok';
    } catch (error) {
      return codeOf(error, ServerError);
    }
  },
};

const keySet: FuzzTarget = {
  name: 'server-key-set',
  covers: inAuth('key-set'),
  valid: fc.constant(bytesOfText(KEY_SET)),
  run: (input) => {
    try {
      return `${parseKeySet(textOf(input), 'keys').keys.length} keys`;
    } catch (error) {
      return codeOf(error, ServerError);
    }
  },
};

const bearer: FuzzTarget = {
  name: 'server-bearer',
  covers: inAuth('bearer-tokens', 'jwt-verifier'),
  valid: fc.constantFrom('Bearer sesame', `bearer  ${JWT}`, 'Basic sesame').map(bytesOfText),
  timeMsMax: 1_000,
  run: async (input) => {
    const header = textOf(input);
    const text = bearerOf(header);
    must(text !== undefined, 'a header that counts as none');
    const plain = readToken(text);
    const token = 'hash' in plain && looksSigned(text) ? await signed.check(text, plain.hash) : plain;
    const { caller, problem } = identify(
      { policy, signed },
      { encrypted: true, certificate: undefined, address: undefined },
      token,
    );
    if (problem !== undefined) return 'refused';
    // Ignore the last character of the signature, because some of its base64 bits are unused.
    const isShown = caller.name === 'app' ? header.endsWith(' sesame') : header.includes(` ${JWT.slice(0, -1)}`);
    must(isShown && caller.name !== 'anyone', `${JSON.stringify(header)} makes ${caller.name}`);
    return caller.name;
  },
};

const step = fc.record({
  kind: fc.constantFrom('create', 'set', 'deleteRecursive'),
  path: fc.constantFrom('/app', '/app/a', '/app/b/c', '/apple'),
  mode: fc.constantFrom('persistent', 'persistentSequential'),
  data: fc.constant(null),
  expectedVersion: fc.constant(-1),
});
const transaction = fc.tuple(step, step, step).map(([{ path }, one, other]): Command => ({
  kind: 'transaction',
  compares: [{ path, operator: '=', target: 'value', operand: null }],
  then: [one],
  else: [other],
}));

const withParents = fc
  .tuple(
    step,
    fc.constantFrom(
      { kind: 'put' },
      { kind: 'put', ttlMs: 5 },
      { kind: 'createWithParents' },
      { kind: 'createWithParents', containers: true },
    ),
  )
  .map(([one, kind]): Command => ({ ...one, ...kind }));

/** The paths that a command would read or change. */
function touched(one: Command | TransactionOperation): string[] {
  if (one.kind === 'transaction')
    return [...one.compares.map(({ path }) => path), ...[...one.then, ...one.else].flatMap(touched)];
  if (!('path' in one) || (one.kind === 'exists' && one.path === '/')) return [];
  return ['mode' in one && isSequential(one.mode) ? `${one.path}0` : one.path];
}

const rights: FuzzTarget = {
  name: 'server-rights',
  covers: inAuth('missing-rights'),
  valid: fc.oneof(step, withParents, transaction).map((command) => encodeCommand(command)),
  run: (input) => {
    const reader = new CommandReader();
    if (!reader.read(input, 0, input.length)) return 'malformed';
    if (missingRightForCommand(policy.caller('app'), reader) !== undefined) return 'refused';
    const decoded = decodeCommand(input);
    for (const path of decoded === undefined ? [] : touched(decoded.command)) {
      must(!isValidPath(path, false) || `${path}/`.startsWith('/app/'), `${path} is allowed`);
    }
    return 'allowed';
  },
};

const lease: FuzzTarget = {
  name: 'server-lease',
  covers: ['packages/server/src/coordination/lock-service/lease.ts'],
  valid: fc
    .record({ epoch: fc.nat(), counter: fc.nat() })
    .map((session) => bytesOfText(formatLease({ session, secret: secretOf('/a', String(session.counter)) }))),
  run: (input) => {
    const text = textOf(input);
    const parsed = parseLease(text);
    if (parsed === undefined) return 'refused';
    // The last character has four unused bits.
    must(formatLease(parsed).slice(0, -1) === text.slice(0, -1), 'a lease that is formatted differently');
    return 'read';
  },
};

/** The fuzz targets for authentication and authorization. */
export const authTargets: readonly FuzzTarget[] = [policyFile, keySet, bearer, rights, lease];
