import { ReleaseSource } from '../../tests/upgrade/release-source.ts';
import { buildProgram } from '../../tests/build/build-program.ts';
import { median } from './latencies.ts';
import { builtSdk } from './locks/built-sdk.ts';
import { Cleanup } from './cleanup.ts';
import type { Sdk } from './release-sdk.ts';
import { runScene, type Observation, type Release, type Scene } from './slow-party-scene.ts';

/** The scenes, by who is slow. */
export const SLOW_PARTIES: Readonly<Record<string, Scene>> = {
  client: { writers: 1, clientMbit: 0.256 },
  follower: { writers: 3, linkMbit: (from, to) => (from === 'follower' || to === 'follower' ? 1 : undefined) },
  leader: { writers: 3, linkMbit: (from) => (from === 'leader' ? 2.5 : undefined) },
  links: { writers: 6, linkMbit: () => 5 },
  'links-and-election': { writers: 6, linkMbit: () => 5, hasBreak: true },
};

interface SlowPartiesOptions {
  readonly only?: readonly string[];
  readonly beside: readonly string[];
  readonly rounds: number;
}

/** The releases run each scene side by side, because they mostly wait for their links. */
export async function benchSlowParties(options: SlowPartiesOptions, print: (line: string) => void): Promise<void> {
  await using cleanup = new Cleanup();
  const releases: Release[] = [];
  for (const commit of options.beside) releases.push(await buildRelease(cleanup, commit));
  const server = await buildProgram('@zkl/server', 'zkl-server');
  cleanup.defer(() => server.remove());
  releases.push({ name: 'zkl', sdk: await builtSdk(cleanup), serverProgram: server.program });
  print('| slow | release | small write, median ms | handover, ms | lost locks of 3 | elections |');
  for (const scene of options.only ?? Object.keys(SLOW_PARTIES)) {
    const rounds: Observation[][] = [];
    for (let round = 0; round < options.rounds; round++) {
      rounds.push(await Promise.all(releases.map((release) => runScene(release, SLOW_PARTIES[scene]!))));
    }
    for (const [at, { name }] of releases.entries()) {
      const cell = (figure: (seen: Observation) => number): string =>
        rounds
          .map((round) => Math.round(figure(round[at]!)))
          .join(', ')
          .replaceAll('Infinity', 'timeout');
      const times = [cell((seen) => median(seen.writesMs)), cell((seen) => seen.handoverMs)];
      print(
        `| ${[scene, name, ...times, cell((seen) => seen.lostLocks), cell((seen) => seen.elections)].join(' | ')} |`,
      );
    }
  }
}

async function buildRelease(cleanup: Cleanup, commit: string): Promise<Release> {
  const source = await ReleaseSource.of(commit);
  cleanup.defer(() => source.remove());
  const module = await source.module('client-sdk', ['@zkl/client-sdk', '@zkl/client-sdk/recipes/lock']);
  const serverProgram = await source.program('server', 'packages/server/src/bin/zkl-server.ts');
  return { name: commit, sdk: (await import(module)) as Sdk, serverProgram };
}
