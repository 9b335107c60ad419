import { VERSION } from '@zkl/server';
import type { Sdk } from './clients.ts';
import type { ServerProgram } from './release-servers.ts';
import { ReleaseSource, type Release } from './release-source.ts';

/** The server and the SDK of an earlier release, built from its source in git. */
export class BuiltRelease {
  readonly server: ServerProgram;
  readonly sdk: Sdk;
  /** The path of that release's bundled SDK, for use in child processes. */
  readonly sdkModule: string;
  readonly #source: ReleaseSource;

  private constructor(source: ReleaseSource, server: ServerProgram, sdk: Sdk, sdkModule: string) {
    this.#source = source;
    this.server = server;
    this.sdk = sdk;
    this.sdkModule = sdkModule;
  }

  static async build(release: Release): Promise<BuiltRelease> {
    const source = await ReleaseSource.of(release.commit);
    const [file, module] = await Promise.all([
      source.program('server', 'packages/server/src/bin/zkl-server.ts'),
      source.module('client-sdk', ['@zkl/client-sdk', '@zkl/client-sdk/recipes/lock']),
    ]);
    return new BuiltRelease(
      source,
      { release: release.name, namesHistory: release.name !== '0.1', file },
      (await import(module)) as Sdk,
      module,
    );
  }

  remove(): Promise<void> {
    return this.#source.remove();
  }
}

/** Describes this release's server, given the path of its bundle. */
export function thisRelease(file: string): ServerProgram {
  return { release: VERSION, namesHistory: true, file };
}
