import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeAuthority, writeCertificate } from '@zkl/server/internal/certificates';

interface TlsFiles {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

/** The certificates of one test cluster, in a temporary directory. */
export interface TestCertificates {
  readonly server: TlsFiles;
  /** Issued for the name `zkl:ops`. */
  readonly client: TlsFiles;
  remove(): Promise<void>;
}

/** Creates a CA, one server certificate for all `hosts`, and one client certificate. */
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
