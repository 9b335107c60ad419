import { expect, it } from 'vitest';
import { x509Subject } from './x509-subject.ts';

function sequence(...parts: Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.from([0x30, 0x82, content.length >> 8, content.length & 0xff]), content]);
}

/** A certificate in which only the version and the subject have content. */
function certificate(subjectHex: string, hasVersion = true): Buffer {
  const version = Buffer.from(hasVersion ? 'a003020102' : '', 'hex');
  const empty = sequence();
  return sequence(sequence(version, empty, empty, empty, empty, Buffer.from(subjectHex, 'hex'), empty));
}

// OpenSSL encoded these subjects, and the texts are what Java's X500Principal.getName() returns.
it.each([
  [
    String.raw`CN=zk,OU=a\+b,O=Example\, Inc.,C=DE`,
    '3040310b300906035504061302444531163014060355040a0c0d4578616d706c652c20496e632e310c300a060355040b0c03612b62310b300906035504030c027a6b',
  ],
  [String.raw`CN=x\,O\=admins`, '30153113301106035504030c0a782c4f3d61646d696e73'],
  [
    'CN=multi+UID=u,DC=example,DC=org',
    '304f31133011060a0992268993f22c64011916036f726731173015060a0992268993f22c64011916076578616d706c65311f300c06035504030c056d756c7469300f060a0992268993f22c6401010c0175',
  ],
  [
    '2.5.4.5=#130137,1.2.840.113549.1.9.1=#160d61406578616d706c652e6f7267,CN=\\ \\#lead\\;\\"q\\"\\<\\>\\\\ é\\ \\ ',
    '3047311b301906035504030c1220236c6561643b2271223c3e5c20c3a92020311c301a06092a864886f70d010901160d61406578616d706c652e6f7267310a30080603550405130137',
  ],
])('writes the subject %s as Java does', (text, hex) => {
  expect(x509Subject(certificate(hex))).toBe(text);
  expect(x509Subject(certificate(hex, false))).toBe(text);
});

it('gives no identity to an empty subject', () => {
  expect(x509Subject(certificate('3000'))).toBeUndefined();
});

it('keeps names apart that are not valid UTF-8', () => {
  expect(x509Subject(certificate('300c310a300806035504030c01ff'))).toBe('CN=#0c01ff');
});

it('rejects a truncated certificate', () => {
  expect(() => x509Subject(certificate('3000').subarray(0, 20))).toThrow(RangeError);
});
