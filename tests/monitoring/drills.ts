import { execFileSync, spawnSync } from 'node:child_process';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { schedule } from '@zkl/client-sdk';
import type { Problem, ProblemName } from '@zkl/console/internal/problems';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { Schedules } from '@zkl/client-sdk/recipes/schedule';
import type { ServerDependencies } from '@zkl/server/testing';
import { expect } from 'vitest';
import { fileWith, POLICY, tokenOf } from '../auth/support.ts';
import { zkl } from '../cli/run-zkl.ts';
import { OwnNetwork, stop, whyNoNetwork } from '../start/own-network.ts';
import { temporaryDirectory } from '../support/cleanup.ts';
import { planCluster } from '../support/cluster.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { NODE_ARGS } from '../support/server-process.ts';
import { RARELY, storeJob } from '../support/stored-job.ts';
import { until } from '../support/until.ts';
import type { DrillSite } from './drill-site.ts';

/** A problem that has been caused. */
export interface Incident {
  /** What `zkl status` must report, besides the name. */
  readonly expected: Partial<Pick<Problem, 'servers' | 'paths'>> & { readonly message: RegExp };
  /** Does what the remedy says. */
  readonly repair: (problem: Problem) => Promise<unknown>;
}

const MIB = 1024 * 1024;
/** A shell would misread it without quotes. */
const ODD = "/it's $(a) b";

const WHY_NO_TMPFS =
  (process.getuid?.() !== 0 || spawnSync('unshare', ['--mount', 'true']).status !== 0) && 'it must mount a tmpfs';

/** Why a drill cannot run on this machine. */
export const OBSTACLES: Partial<Record<ProblemName, string | false>> = {
  ZklDiskFillsUp: WHY_NO_TMPFS,
  ZklInodesRunOut: WHY_NO_TMPFS,
  ZklOpenToEverybody: whyNoNetwork() ?? false,
};

async function stopFollower(site: DrillSite): Promise<Incident> {
  await site.serve(3);
  const id = await site.follower();
  await site.cluster.stop([id], 'SIGKILL');
  return { expected: { servers: [id], message: new RegExp(`server ${id}`) }, repair: () => site.restart(id) };
}

/** Starts one server on a file system of its own, and returns its data directory. */
async function serveOnTmpfs(site: DrillSite, options: string): Promise<string> {
  await site.plan(1);
  const disk = site.cluster.path(1);
  await mkdir(disk);
  execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', disk]);
  site.cleanup.add(() => void execFileSync('umount', ['--lazy', disk]));
  site.start(1, '--limits-log-segment-bytes', String(MIB));
  await site.wait();
  return disk;
}

async function guard(site: DrillSite): Promise<void> {
  site.flags = ['--token-file', await fileWith(site.cleanup, tokenOf('ops'))];
}

/** One drill for each problem: a problem without one is a type error, and fails its test. */
export const DRILLS: Record<ProblemName, (site: DrillSite) => Promise<Incident>> = {
  ZklServerAway: stopFollower,
  ZklNextLossStops: stopFollower,

  async ZklNoLeader(site) {
    await site.serve(3);
    await site.cluster.stop([2, 3], 'SIGKILL');
    return {
      expected: { servers: [2, 3], message: new RegExp(`no leader.* server 2 at ${site.cluster.members[2]}`) },
      repair: () => Promise.all([2, 3].map((id) => site.restart(id))),
    };
  },

  async ZklVotersDisconnected(site) {
    await site.plan(3);
    await site.inject(1, { blockedPort: Number(site.cluster.members[2]!.split(':').at(-1)) });
    await Promise.all(site.cluster.ids.map((id) => site.start(id).event('listening')));
    await until('all to follow server 3', async () => {
      await site.zkl('lead', '3');
      return /server 3 leads.*3 of 3/.test((await site.zkl('status')).stdout);
    });
    await expect.poll(async () => (await site.zkl('members')).stdout).not.toMatch(/not caught up|does not report/);
    expect((await site.zkl('members')).stdout).toContain('stops serving if one more voter fails');
    expect(JSON.parse((await site.zkl('members', '--json')).stdout)).toMatchObject({ failuresTolerated: 0 });
    const wait = await site.zkl('status', '--wait', '--timeout', '3000');
    expect([wait.code, wait.stderr]).toEqual([1, expect.stringContaining('no quorum without server 3')]);
    return {
      expected: { servers: [1, 2], message: /servers 1 and 2 cannot reach each other.* without server 3$/ },
      repair: () => site.inject(1, {}).then(() => site.wait()),
    };
  },

  async ZklDataDirectoryLost(site) {
    await site.serve(3, '--limits-snapshot-every-bytes', String(MIB));
    const client = site.client();
    // The data are then in a snapshot and a log, and only their end is in memory as log entries.
    for (let at = 0; at < 30; at++) await client.put(`/old/${at}`, new Uint8Array(100_000));
    const hasSnapshots = async () =>
      (await client.cluster.statusAll()).every((report) => report.kind === 'ok' && report.status.snapshotZxid > 0n);
    await until('snapshots', hasSnapshots);
    for (const id of site.cluster.ids) await site.restart(id).then(() => site.wait());
    await client.put('/new', 'before the accident');
    for (const id of site.cluster.ids) await rm(site.cluster.path(id), { recursive: true });
    await until('a write that is not acknowledged', () =>
      client.put('/late', '', { timeoutMs: 2_000 }).then(
        () => false,
        () => true,
      ),
    );
    return {
      expected: { message: /the data directory .* has been deleted/ },
      repair: async (problem) => {
        const directory = await temporaryDirectory(site.cleanup);
        await site.paste(problem, 'zkl backup save', directory);
        await site.cluster.stop(site.cluster.ids);
        const members = Object.entries(site.cluster.members).map((member) => member.join('='));
        const own = ['--server-id', '1', '--data-dir', site.cluster.path(1), '--members', members.join()];
        const restore = ['restore', join(directory, 'rescue.zklb'), '--no-wait', ...own];
        execFileSync(process.execPath, [...NODE_ARGS, ...restore], { stdio: 'pipe' });
        for (const id of site.cluster.ids) site.start(id, '--initial-cluster-state', 'existing');
        await site.wait();
        const restored = site.client();
        expect((await restored.get('/new')).text()).toBe('before the accident');
        expect(await restored.exists('/old')).toMatchObject({ numChildren: 30 });
      },
    };
  },

  async ZklNotServing(site) {
    await site.serve(3, '--peer-secret-file', await fileWith(site.cleanup, 'the secret of this cluster'));
    const id = await site.follower();
    expect((await site.zkl('members', 'remove', String(id))).code).toBe(0);
    return { expected: { servers: [id], message: /is not a member/ }, repair: () => site.cluster.stop([id]) };
  },

  async ZklSeparateClusters(site) {
    await site.serve(3);
    await site.cluster.wipe([3]);
    // The replacement of the third server was started without the member list.
    const other = await ProcessCluster.of(site.cleanup, 1);
    await other.serve([1]);
    site.endpoints = other.endpoints;
    return {
      expected: { message: /separate clusters: servers 1, 2; server 1/ },
      repair: async () => {
        await other.wipe([1]);
        site.start(3, '--initial-cluster-state', 'existing');
      },
    };
  },

  async ZklStateDiverged(site) {
    const cluster = await planCluster(site.cleanup, 3);
    let isFaulty = false;
    const aroundState: ServerDependencies['aroundState'] = (machine) => ({
      snapshot: () => machine.snapshot(),
      restore: (chunks) => machine.restore(chunks),
      apply: (block, resultsWanted) => {
        const payload = Buffer.from(block.payload);
        if (isFaulty && payload.includes('right')) payload.write('wrong', payload.indexOf('right'));
        return machine.apply({ ...block, payload }, resultsWanted);
      },
    });
    await cluster.start(2, { dependencies: { aroundState } });
    await cluster.serve([1, 3]);
    await cluster.untilUp();
    site.endpoints = cluster.endpoints;
    await cluster.stop([3]);
    isFaulty = true;
    await cluster.client().put('/a', 'right');
    return {
      expected: { servers: [1, 2], message: /the replicas differ/ },
      repair: () => {
        isFaulty = false;
        return cluster.start(3);
      },
    };
  },

  async ZklWritesRefused(site) {
    await site.serve(1, '--limits-log-segment-bytes', String(MIB));
    await site.inject(1, { disk: { full: true } });
    const client = site.client();
    const put = (): Promise<boolean> =>
      client.put('/a', new Uint8Array(MIB / 2), { timeoutMs: 1_000 }).then(
        () => false,
        () => true,
      );
    await until('a write to fail', put);
    return { expected: { servers: [1], message: /the disk is full/ }, repair: () => site.inject(1, {}) };
  },

  async ZklDiskHangs(site) {
    await site.serve(1);
    await site.inject(1, { disk: { stallMs: 600_000 } });
    const client = site.client();
    await until('a write to hang', () =>
      client.put('/a', 'x', { timeoutMs: 500 }).then(
        () => false,
        () => true,
      ),
    );
    return { expected: { servers: [1], message: /pending for \d+ s/ }, repair: () => site.inject(1, {}) };
  },

  async ZklDiskFillsUp(site) {
    const disk = await serveOnTmpfs(site, 'size=128m');
    await writeFile(join(disk, 'other'), new Uint8Array(110 * MIB));
    return { expected: { servers: [1], message: /is [89]\d % full/ }, repair: () => rm(join(disk, 'other')) };
  },

  async ZklInodesRunOut(site) {
    const other = join(await serveOnTmpfs(site, 'size=128m,nr_inodes=200'), 'other');
    await mkdir(other);
    for (let at = 0; at < 170; at++) await writeFile(join(other, String(at)), '');
    return {
      expected: { servers: [1], message: /has \d+ of 200 inodes left/ },
      repair: () => rm(other, { recursive: true }),
    };
  },

  async ZklLeaderChanges(site) {
    await site.serve(3);
    for (let pauses = 0; pauses < 4; pauses++) {
      const { leaderId } = await site.client().cluster.members();
      site.signal(leaderId, 'SIGSTOP');
      await site.cluster.client(...site.cluster.ids.filter((id) => id !== leaderId)).put('/a', 'x');
      site.signal(leaderId, 'SIGCONT');
      await site.wait();
    }
    return {
      expected: { message: /\d elections in 10 minutes, because servers [\d, ]+ lost the leadership/ },
      repair: async () => {
        for (const id of site.cluster.ids) {
          await site.restart(id, '--timing-election-timeout-ms', '2000');
          await site.wait();
        }
      },
    };
  },

  async ZklOverloaded(site) {
    await site.serve(1);
    // As under a CPU limit, the server runs for only a part of each period.
    let ticks = 0;
    const limit = setInterval(() => site.signal(1, ticks++ % 4 === 0 ? 'SIGCONT' : 'SIGSTOP'), 100);
    site.cleanup.add(() => clearInterval(limit));
    return {
      expected: { servers: [1], message: /its event loop was blocked for \d+ of the last 30 s/ },
      repair: async (problem) => {
        await site.paste(problem, 'zkl clients');
        clearInterval(limit);
        site.signal(1, 'SIGCONT');
      },
    };
  },

  async ZklMemoryFillsUp(site) {
    await site.serve(1, '--limits-data-bytes-max', String(4 * MIB));
    const client = site.client();
    for (let at = 0; at < 35; at++) await client.put(`/large/${at}`, new Uint8Array(100_000));
    return {
      expected: { servers: [1], message: /the data takes 3\.\d MB of 4\.2 MB/ },
      repair: async (problem) => {
        expect(await site.paste(problem, 'zkl du')).toContain('/large');
        await client.deleteRecursive('/large');
      },
    };
  },

  async ZklFollowerLags(site) {
    await site.serve(3);
    const id = await site.follower();
    await site.inject(id, { disk: { stallMs: 600_000 } });
    const client = site.cluster.client(...site.cluster.ids.filter((other) => other !== id));
    for (let at = 0; at < 24; at++) await client.put('/a', new Uint8Array(MIB / 2));
    return { expected: { servers: [id], message: /lags \d+\.\d MB behind/ }, repair: () => site.inject(id, {}) };
  },

  async ZklClockSkew(site) {
    await site.serve(3);
    await site.inject(2, { clock: { wallOffsetMs: 600_000 } });
    return { expected: { servers: [2], message: /10 minutes ahead/ }, repair: () => site.inject(2, { clock: {} }) };
  },

  async ZklCertificateEnds(site) {
    const directory = await temporaryDirectory(site.cleanup);
    const secrets = join(directory, 'secrets');
    expect((await zkl(['cert', 'cluster', '127.0.0.1', '--days', '3', '--out', secrets])).code).toBe(0);
    site.flags = ['--ca-file', join(secrets, 'ca.pem')];
    const files = ['--tls-cert-file', join(secrets, 'server.pem'), '--tls-key-file', join(secrets, 'server.key')];
    await site.serve(1, '--tls-mode', 'required', ...files);
    return {
      expected: { servers: [1], message: /its certificate expires at/ },
      repair: async (problem) => {
        expect(await site.paste(problem, 'zkl help')).toContain('--days');
        await site.paste(problem, 'zkl cert cluster', directory);
      },
    };
  },

  async ZklReloadFailed(site) {
    const file = await fileWith(site.cleanup, POLICY);
    await guard(site);
    await site.serve(1, '--auth-policy-file', file);
    await writeFile(file, 'grants: [');
    return { expected: { servers: [1], message: /policy is NOT in force/ }, repair: () => writeFile(file, POLICY) };
  },

  async ZklPoliciesDiffer(site) {
    const [file, other] = [await fileWith(site.cleanup, POLICY), await fileWith(site.cleanup, POLICY)];
    await guard(site);
    await site.plan(3);
    for (const id of site.cluster.ids) site.start(id, '--auth-policy-file', id === 3 ? other : file);
    await site.wait();
    await writeFile(other, `${POLICY}  - { to: idle, path: /idle, allow: [read] }\n`);
    return { expected: { message: /the policies differ/ }, repair: () => writeFile(other, POLICY) };
  },

  async ZklOpenToEverybody(site) {
    const network = (site.network = await OwnNetwork.make(site.cleanup, NODE_ARGS[0]!));
    site.endpoints = ['127.0.0.1:7001'];
    const start = (host: string) =>
      network.start(1, '--server-id', '1', '--members', '1=127.0.0.1:7001', '--host', host);
    const server = start('0.0.0.0');
    await server.event('serving');
    return {
      expected: { servers: [1], message: /open to everybody/ },
      repair: async () => {
        await stop(server);
        start('127.0.0.1');
      },
    };
  },

  async ZklMayBootstrap(site) {
    await site.serve(3, '--initial-cluster-state', 'always');
    expect((await site.zkl('members')).stderr).toContain('ZklMayBootstrap');
    return {
      expected: { servers: [1, 2, 3], message: /still "always"/ },
      repair: async (problem) => {
        for (const id of problem.servers) {
          await site.paste(problem, 'zkl status --wait');
          await site.restart(id, '--initial-cluster-state', 'existing');
        }
      },
    };
  },

  async ZklLevelBehind(site) {
    const cluster = await planCluster(site.cleanup, 1);
    site.endpoints = cluster.endpoints;
    await cluster.start(1, { dependencies: { levelMax: 6 } });
    await cluster.untilUp([1], 6);
    await cluster.client().put('/a', 'x');
    expect((await site.zkl('level', '--hold')).code).toBe(0);
    await cluster.start(1);
    return { expected: { message: /held at 6/ }, repair: (problem) => site.paste(problem, 'zkl level') };
  },

  async ZklClientLimited(site) {
    await site.serve(1, '--limits-watches-max', '10');
    const client = site.client();
    for (let at = 0; at < 20; at++) {
      const events = client.watch(`/${at}`)[Symbol.asyncIterator]();
      events.next().catch(() => undefined);
    }
    return {
      expected: { servers: [1], message: /refuses address 127\.0\.0\.1, having reached limits\.watchesMax/ },
      repair: async (problem) => {
        expect(await site.paste(problem, 'zkl clients')).toContain('127.0.0.1');
        await client.close();
      },
    };
  },

  async ZklQuotaFull(site) {
    await site.serve(1);
    const client = site.client();
    await client.put(`${ODD}/a`, 'x');
    await client.setQuota(ODD, { countHard: 2, bytesSoft: 500 });
    return {
      expected: { paths: [ODD], message: /2 of 2 znodes/ },
      repair: async (problem) => {
        await site.paste(problem, 'zkl du');
        await site.paste(problem, 'zkl quota set');
        expect((await client.quota(ODD)).quota).toEqual({ countHard: 4, bytesSoft: 500 });
      },
    };
  },

  async ZklDeadlock(site) {
    await site.serve(1);
    const sessions = [await site.client().session(), await site.client().session()];
    const paths = [`${ODD}/a`, `${ODD}/b`];
    await Promise.all(sessions.map((session, at) => new Lock(session, paths[at]!).acquire()));
    for (const [at, session] of sessions.entries()) new Lock(session, paths[1 - at]!).acquire().catch(() => undefined);
    return {
      expected: { paths, message: /possible deadlock/ },
      repair: async (problem) => {
        await site.paste(problem, 'zkl locks');
        await site.paste(problem, 'zkl sessions end');
      },
    };
  },

  async ZklJobFailed(site) {
    await site.serve(1);
    const client = site.client();
    let isBroken = true;
    const run = (): Promise<void> =>
      isBroken ? Promise.reject(new Error('no \u001b[2J database')) : Promise.resolve();
    await schedule(client, 'invoices', { cron: RARELY, attempts: 1 }, run).ready;
    await new Schedules(client).runNow('invoices');
    return {
      expected: { paths: ['/schedules/invoices'], message: /^[ -~]*database/ },
      repair: async (problem) => {
        expect(await site.paste(problem, 'zkl schedules /')).toContain('database');
        isBroken = false;
        await site.paste(problem, 'zkl schedules retry');
      },
    };
  },

  async ZklJobUnhealthy(site) {
    await site.serve(1);
    await site.client().create(ODD);
    await storeJob(site.client(), `${ODD}/export`);
    return {
      expected: { paths: [`${ODD}/export`], message: /No running process/ },
      repair: (problem) => site.paste(problem, 'zkl schedules remove'),
    };
  },
};
