import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pemBlocks, pemText } from '@zkl/wire';
import * as fc from 'fast-check';
import { certificateInfoOf } from '../../../packages/server/src/security/certificates/certificate-info.ts';
import { signCertificate } from '../../../packages/server/src/security/certificates/sign-certificate.ts';
import { whenFirstRecord } from '../../../packages/server/src/security/tls/await-client-hello.ts';
import { bytesOfText, must, type FuzzTarget } from '../engine/target.ts';

const BLANK = 'x'.repeat(48);
const blank = await signCertificate({
  use: 'client',
  commonName: 'a',
  expiresAtMs: 0,
  names: [{ type: 'url', value: BLANK }],
});
const BLANK_DER = new X509Certificate(blank.cert).raw;

/** Fuzzes the parsing of certificate names, by making the input a certificate's only SAN. */
const names: FuzzTarget = {
  name: 'certificate-names',
  covers: ['packages/server/src/security/certificates/certificate-info.ts'],
  valid: fc
    .array(fc.constantFrom('zkl:ops', ', URI:', ', DNS:', '"', '\\'))
    .map((parts) => bytesOfText(parts.join(''))),
  runs: 300,
  run: (input) => {
    const name = Buffer.from(input).toString('latin1').slice(0, BLANK.length).padStart(BLANK.length, 'x');
    const der = Buffer.from(BLANK_DER);
    der.write(name, der.indexOf(BLANK), 'latin1');
    const found = certificateInfoOf(new X509Certificate(der)).names;
    must(found.length === 1 && found[0] === name, `it has the names ${JSON.stringify(found)}`);
    return name.includes(',') ? 'with a comma' : 'without';
  },
};

const firstRecord: FuzzTarget = {
  name: 'tls-first-record',
  covers: ['packages/server/src/security/tls/await-client-hello.ts'],
  valid: fc.uint8Array({ maxLength: 255 }).map((body) => Uint8Array.of(0x16, 3, 1, 0, body.length, ...body)),
  inputBytesMax: 1_024,
  run: async (input) => {
    const stream = new PassThrough();
    for (let at = 2; at < input.length; at += 3) stream.write(input.subarray(at, at + 3));
    let calls = 0;
    whenFirstRecord(stream as unknown as Socket, Buffer.from(input.subarray(0, 2)), () => (calls += 1));
    await nextTurn();
    if (calls === 0) return stream.destroyed ? 'too long' : 'waits';
    must(
      calls === 1 && (stream.read(stream.readableLength) as Buffer).equals(input),
      'the handshake gets other bytes than came',
    );
    return 'whole';
  },
};

const pemFile: FuzzTarget = {
  name: 'pem-file',
  covers: ['packages/wire/src/options/pem.ts'],
  valid: fc
    .array(fc.constantFrom(blank.cert, blank.cert.trim(), blank.key, '\r\n', '  ', '[', '# '), { maxLength: 6 })
    .map((parts) => bytesOfText(parts.join(''))),
  run: (input) => {
    let blocks: string[];
    try {
      blocks = pemBlocks(pemText(input), 'certificate', 'f');
    } catch (error) {
      must(/format, not PEM|corrupt or truncated|contains no PEM/.test(String(error)), String(error));
      return 'refused';
    }
    // The server checks these blocks and passes them to OpenSSL, which must find the same ones.
    const again = pemBlocks(blocks.join(''), 'certificate', 'f');
    must(again.join('|').replaceAll(/\n+/g, '\n') === blocks.join('|').replaceAll(/\n+/g, '\n'), 'the blocks change');
    return 'read';
  },
};

/** The fuzz targets for the TLS data that zkl parses itself. OpenSSL parses the rest. */
export const tlsTargets: readonly FuzzTarget[] = [names, firstRecord, pemFile];
