import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeAuthority, writeCertificate } from '@zkl/server/certificates';

interface TlsFiles {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

/** The certificates of one test cluster, in a temporary folder. */
export interface TestCertificates {
  readonly server: TlsFiles;
  /** It has the name `zkl:ops`. */
  readonly client: TlsFiles;
  remove(): Promise<void>;
}

/** Makes an authority, one certificate for all these hosts, and one for clients. */
export async function makeTestCertificates(hosts: readonly string[]): Promise<TestCertificates> {
  const folder = await mkdtemp(join(tmpdir(), 'zkl-test-tls-'));
  const remove = (): Promise<void> => rm(folder, { recursive: true, force: true });
  try {
    const authority = await writeAuthority({ folder });
    const make = async (use: 'server' | 'client', names: readonly string[]): Promise<TlsFiles> => ({
      caFile: authority.certFile,
      ...(await writeCertificate({ folder, authority, use, names, fileName: use })),
    });
    return { server: await make('server', hosts), client: await make('client', ['zkl:ops']), remove };
  } catch (error) {
    await remove();
    throw error;
  }
}
