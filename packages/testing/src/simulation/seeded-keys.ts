/**
 * Derives secret keys and elliptic-curve keys from the seed. Node.js first generates a real key,
 * which gives the type and size of the seeded one. Seeded keys are not secure.
 */
import nodeCrypto, { KeyObject, type ECDH, type webcrypto } from 'node:crypto';
import { Random } from '../virtual-time/random.ts';
import { fillRandom } from '../virtual-time/virtual-globals.ts';
import { noteRealValue } from './unsimulated-values.ts';
import { runningApplication, type ScheduledProcess } from './scheduler.ts';
import { mapResult, wrap, type Wrapper } from './wrap-builtins.ts';

type Pair = Record<'publicKey' | 'privateKey', unknown>;
type PairOptions = {
  namedCurve?: string;
  paramEncoding?: string;
  publicKeyEncoding?: never;
  privateKeyEncoding?: never;
};

/** The key types whose private key is any string of this many bytes. */
const RAW_KEY_BYTES: Readonly<Record<string, number>> = { ed25519: 32, x25519: 32, ed448: 57, x448: 56 };
/** The curves that JWK supports. */
const CURVES = /^(P-(256|384|521)|prime256v1|secp(256k1|384r1|521r1))$/;
const PKCS8 = { format: 'der', type: 'pkcs8' } as const;

/** Drawn at the call, because the jobs of the thread pool finish in any order. */
const forkRandom = ({ scheduler }: ScheduledProcess): Random => new Random(scheduler.keys.below(2 ** 32));

const seededSecret = (random: Random, like: KeyObject): KeyObject =>
  nodeCrypto.createSecretKey(fillRandom(random, Buffer.alloc(like.symmetricKeySize!)));

/** 96 bits are less than the order of every curve. */
const seededScalar = (random: Random): Buffer => fillRandom(random, Buffer.alloc(12));

function seededPrivateKey(random: Random, like: KeyObject): KeyObject {
  const key = like.export(PKCS8);
  const rawBytes = RAW_KEY_BYTES[like.asymmetricKeyType!];
  if (rawBytes !== undefined) fillRandom(random, key.subarray(-rawBytes));
  // A copy, because exporting a freshly generated key as JWK can deadlock in some Node.js versions.
  const copy = nodeCrypto.createPrivateKey({ key, ...PKCS8 });
  if (rawBytes !== undefined) return copy;
  const [ecdh, scalar] = [nodeCrypto.createECDH(copy.asymmetricKeyDetails!.namedCurve!), seededScalar(random)];
  ecdh.setPrivateKey(scalar);
  const point = ecdh.getPublicKey().subarray(1);
  const size = point.length / 2;
  const jwk = {
    ...copy.export({ format: 'jwk' }),
    x: point.toString('base64url', 0, size),
    y: point.toString('base64url', size),
    d: Buffer.concat([Buffer.alloc(size - scalar.length), scalar]).toString('base64url'),
  };
  return nodeCrypto.createPrivateKey({ key: jwk, format: 'jwk' });
}

const generateKey: Wrapper = (owner, real, values) => {
  const random = forkRandom(owner);
  return mapResult(real, values, (key: KeyObject) => seededSecret(random, key));
};

const realPair = nodeCrypto.generateKeyPairSync as (type: string, options: object) => { privateKey: KeyObject };

const generateKeyPair: Wrapper = (owner, real, values) => {
  const type = String(values[0]);
  const { publicKeyEncoding, privateKeyEncoding, namedCurve = '', paramEncoding } = Object(values[1]) as PairOptions;
  if (!(type in RAW_KEY_BYTES || (type === 'ec' && CURVES.test(namedCurve) && paramEncoding !== 'explicit'))) {
    noteRealValue(owner, `a generated ${type} key`);
    return real(...values);
  }
  const privateKey = seededPrivateKey(forkRandom(owner), realPair(type, { namedCurve }).privateKey);
  const encode = (key: KeyObject, encoding: undefined): unknown => (encoding ? key.export(encoding) : key);
  const pair: Pair = {
    publicKey: encode(nodeCrypto.createPublicKey(privateKey), publicKeyEncoding),
    privateKey: encode(privateKey, privateKeyEncoding),
  };
  const callback = values.at(-1);
  if (typeof callback !== 'function') return pair;
  return process.nextTick(callback, null, pair.publicKey, pair.privateKey);
};

const importKey = crypto.subtle.importKey.bind(crypto.subtle);

const generateWebKey: Wrapper = async (owner, real, [algorithm, extractable, usages]) => {
  const name = String((algorithm as { name?: unknown } | undefined)?.name ?? algorithm);
  if (!/^(AES-(CBC|CTR|GCM|KW)|HMAC|ECDSA|ECDH|(Ed|X)(25519|448))$/i.test(name)) {
    noteRealValue(owner, `a generated ${name} key`);
    return real(algorithm, extractable, usages);
  }
  const random = forkRandom(owner);
  const like = (await real(algorithm, true, usages)) as webcrypto.CryptoKey | webcrypto.CryptoKeyPair;
  const convert = (key: KeyObject, to: webcrypto.CryptoKey): Promise<unknown> =>
    importKey(
      'jwk',
      key.export({ format: 'jwk' }),
      to.algorithm,
      key.type === 'public' || Boolean(extractable),
      to.usages,
    );
  if (!('privateKey' in like)) return convert(seededSecret(random, KeyObject.from(like)), like);
  const key = seededPrivateKey(random, KeyObject.from(like.privateKey));
  return {
    publicKey: await convert(nodeCrypto.createPublicKey(key), like.publicKey),
    privateKey: await convert(key, like.privateKey),
  };
};

const generateEcdhKeys: Wrapper = (owner, _, values, self) => {
  (self as ECDH).setPrivateKey(seededScalar(forkRandom(owner)));
  return (self as ECDH).getPublicKey(...(values as []));
};

export function installKeys(): void {
  wrap(nodeCrypto, ['generateKey', 'generateKeySync'], generateKey, runningApplication);
  wrap(nodeCrypto, ['generateKeyPair', 'generateKeyPairSync'], generateKeyPair, runningApplication);
  wrap(crypto.subtle, ['generateKey'], generateWebKey, runningApplication);
  wrap(nodeCrypto.ECDH.prototype, ['generateKeys'], generateEcdhKeys, runningApplication);
}
