import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import fs from 'node:fs';
import { readFile } from 'node:fs/promises';
import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import os from 'node:os';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { scheduler, setInterval as every, setTimeout as sleep } from 'node:timers/promises';
import util, { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { createClient, withLock } from '@zkl/client-sdk';
import { describe, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import {
  simulate,
  type FaultKind,
  type Scenario,
  type SimulatedProcess,
  type SimulateOptions,
  type Simulation,
} from './index.ts';

const ignore = (): void => undefined;
const ONE: SimulateOptions = { seed: 1, minimise: false, ioTimeoutMs: 240_000 };

/** Runs `main` in one process without faults, and resolves with its result. */
async function inProcess<T>(main: (p: SimulatedProcess, sim: Simulation) => T, options = ONE): Promise<Awaited<T>> {
  const results: Awaited<T>[] = [];
  const error = await simulate(async (sim) => {
    results.push(
      await new Promise<Awaited<T>>((resolve) => sim.process('a', async (p) => resolve(await main(p, sim)))),
    );
  }, options).catch((error: Error) => error);
  if (results.length === 0) throw error as Error;
  expect((error as Error).message).toContain('no fault took effect');
  return results[0]!;
}

/** A process that calls a remote object twice a second, under some kinds of faults. */
const calling =
  (target: () => unknown, kinds: FaultKind[] = ['lostResponse']): Scenario =>
  async (sim) => {
    sim.process('a', (p) => setInterval(() => void p.remote(target)().catch(ignore), 500));
    await sim.faults(5_000, kinds);
  };

describe('finds', () => {
  test('a holder that writes after a pause, with only the faults that this needs', async () => {
    const scenario: Scenario = async (sim) => {
      let stored = 0;
      const row = { read: () => stored, write: (next: number) => assert.equal(next, ++stored, 'lost update') };
      for (const name of ['a', 'b'])
        sim.process(name, async (p) => {
          const [client, db] = [p.client(), p.remote(row)];
          const update = async (): Promise<void> => db.write((await db.read()) + 1);
          for (;;)
            await withLock(client, '/lock', update)
              .catch(ignore)
              .then(() => sleep(3_000));
        });
      await sim.faults(20_000, ['pause']);
    };
    const { message, cause } = (await simulate(scenario, { seeds: 50 }).catch((error: unknown) => error)) as Error;
    expect(cause).toMatchObject({ name: 'AssertionError' });
    expect(message).toMatch(
      /^Seed \d+ fails with [12] faults?: lost update\n[^]* ! [ab] is paused\n[^]* acquires \/lock, token \d+/,
    );
    expect(message).toMatch(/write\(\d+\) throws: lost update\nReplay it/);

    vi.stubEnv('ZKL_SEED', /ZKL_SEED=(\d+)/.exec(message)![1]);
    const whole = simulate(scenario, { minimise: false });
    await expect(whole).rejects.toThrow(/lost update\n[^]* read\(\) -> 0\n[^]*throws: lost update$/);
  });

  test('a write to the cluster that is repeated after an unknown outcome', async () => {
    const scenario: Scenario = async (sim) => {
      let id = 0;
      await sim.cluster.client().create('/items');
      sim.process('a', async (p) => {
        for (const client = p.client(); ; await sleep(2_000)) {
          const create = client.create.bind(client, `/items/${(id += 1)}-`, '', { sequential: true });
          await create().catch(create).catch(ignore);
        }
      });
      await sim.faults(20_000, ['partition']);
      const ids: string[] = [];
      for await (const { name } of sim.cluster.client().children('/items')) ids.push(name.split('-')[0]!);
      assert.equal(new Set(ids).size, ids.length, 'created twice');
    };
    await expect(simulate(scenario, { seeds: 60, minimise: false })).rejects.toThrow(
      /created twice[^]* \* a writes .* outcome unknown/,
    );
  });

  const boom = (): never => {
    throw new Error('boom');
  };
  test.each<[string, () => unknown]>([
    ['a timer', () => setTimeout(boom, 10)],
    ['a tick', () => process.nextTick(boom)],
    ['a floating promise', () => void sleep(10).then(boom)],
  ])('an error in %s, and names its process', async (_, main) => {
    await expect(inProcess(() => (main(), sleep(1_000)))).rejects.toThrow('with no faults: a crashed: Error: boom');
  });
});

describe('a process', () => {
  test('is killed without a chance to react, and starts again', async () => {
    const events: string[] = [];
    const scenario: Scenario = async (sim) => {
      sim.process('a', async (p) => {
        events.push('start');
        await withLock(p.client(), '/lock', () => sleep(1e6)).finally(() => events.push('finally'));
      });
      await sim.faults(5_000, ['kill']);
      await sim.sleep(1_000);
    };
    await simulate(scenario, ONE);
    expect(new Set(events)).toEqual(new Set(['start']));
    expect(events.length).toBeGreaterThanOrEqual(4);
  });

  test('exits and is restarted with restartOnCrash, and fails the run without it', async () => {
    let starts = 0;
    const scenario: Scenario = async (sim) => {
      starts = 0;
      sim.process('b', () => (starts += 1) < 3 && process.exit(1), { restartOnCrash: true });
      await calling(ignore)(sim);
    };
    await simulate(scenario, ONE);
    expect(starts).toBe(3);
    await expect(inProcess(() => process.exit(7))).rejects.toThrow(
      /a crashed: Error: process.exit\(7\) at .*simulate\.nightly\.test/,
    );
  });

  test.each([
    [undefined, 10],
    [25_000, 25],
  ])('with killAfterMs of %s is killed %i s after a deploy has begun', async (killAfterMs, seconds) => {
    const lifetimes = new Set<number>();
    const scenario: Scenario = async (sim) => {
      const main = async (p: SimulatedProcess): Promise<void> => {
        const client = p.client();
        while (!p.signal.aborted) await withLock(client, '/lock', () => sleep(100));
        await sleep(400);
        for (let second = 1; ; second += 1) await sleep(1_000).then(() => lifetimes.add(second + 1));
      };
      sim.process('a', main, killAfterMs === undefined ? {} : { killAfterMs });
      await sim.faults(30_000, ['deploy']);
    };
    await simulate(scenario, ONE);
    expect(Math.max(...lifetimes)).toBe(seconds);
  });

  test('gets copies from a remote object, and the trace keeps the values as they were', async () => {
    const [row, lines] = [{ items: [1] }, [] as string[]];
    const seen = await inProcess(
      async (p) => {
        const db = p.remote({ get: () => row, add: (items: number[]) => row.items.push(...items.splice(0)) });
        expectTypeOf(db.add).toEqualTypeOf<(items: number[]) => Promise<number>>();
        const [before, items] = [await db.get(), [2]];
        await db.add(items);
        return [before, items];
      },
      { ...ONE, onTrace: (trace) => lines.push(...trace) },
    );
    expect(seen).toEqual([{ items: [1] }, [2]]);
    expect(lines.join('\n')).toMatch(/a: get\(\) -> \{ items: \[ 1 \] \}\n.*a: add\(\[ 2 \]\) -> 2/);
  });

  test('has virtual clocks and timers in all their forms', async () => {
    const { elapsed, fired, date } = await inProcess(async () => {
      const [clocks, fired] = [
        [Date.now, () => performance.now(), () => Number(process.hrtime.bigint()) / 1e6],
        [] as string[],
      ];
      const [before, start] = [clocks.map((now) => now()), process.hrtime()];
      clearTimeout(Number(setTimeout(() => fired.push('cleared'), 1)));
      const timer = setTimeout(() => fired.push('refreshed'), 1_500);
      await promisify(setTimeout)(1_000);
      timer.refresh();
      await scheduler.wait(1_000);
      fired.push('waited');
      await sleep(1_000);
      const seconds = clocks.map((now, at) => Math.floor((now() - before[at]!) / 1_000));
      return { elapsed: [...seconds, process.hrtime(start)[0]], fired, date: new Date().toISOString() };
    });
    expect({ elapsed, fired }).toEqual({ elapsed: [3, 3, 3, 3], fired: ['waited', 'refreshed'] });
    expect(date).toMatch(/^2023-12-31T23:59:3/);
    expect(new Date().getFullYear()).toBeGreaterThan(2024);
  });

  test('has random numbers that the seed decides', async () => {
    const draw = async () => [
      Math.random(),
      crypto.randomUUID(),
      await promisify(crypto.randomBytes)(8),
      await promisify<number, number>(crypto.randomInt)(1e9),
      crypto.randomFillSync(new Uint16Array(4), 1, 2),
    ];
    const [first, again, other] = await Promise.all([1, 1, 2].map((seed) => inProcess(draw, { ...ONE, seed })));
    expect(again).toEqual(first);
    first!.forEach((value, at) => expect(other![at]).not.toEqual(value));
    expect([...(first![4] as Uint16Array)].map(Boolean)).toEqual([false, true, true, false]);
  });

  test('has working keys that the seed decides', async () => {
    const { subtle } = crypto;
    const draw = async (): Promise<unknown[]> => {
      const data = Buffer.from('data');
      const pairs = [
        crypto.generateKeyPairSync('ed25519'),
        crypto.generateKeyPairSync('ed448'),
        await promisify(crypto.generateKeyPair)('ec', { namedCurve: 'P-521' }),
      ];
      for (const { publicKey, privateKey } of pairs)
        assert.ok(crypto.verify(null, data, publicKey, crypto.sign(null, data, privateKey)));
      const ecdsa = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
      const web = await subtle.generateKey(ecdsa, false, ['sign', 'verify']);
      assert.ok(await subtle.verify(ecdsa, web.publicKey, await subtle.sign(ecdsa, web.privateKey, data), data));
      assert.equal(web.privateKey.extractable, false);
      return [
        ...pairs.map(({ publicKey }) => publicKey.export({ format: 'jwk' })),
        await subtle.exportKey('jwk', web.publicKey),
        await subtle.exportKey('jwk', await subtle.generateKey({ name: 'HMAC', hash: 'SHA-256' }, true, ['sign'])),
        (await promisify(crypto.generateKey)('aes', { length: 128 })).export(),
        crypto.createECDH('secp256k1').generateKeys('hex', 'compressed'),
        crypto.generateKeyPairSync('x25519', {
          publicKeyEncoding: { type: 'spki', format: 'pem' },
          privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
        }),
        crypto.pseudoRandomBytes(8),
      ];
    };
    const [first, again, other] = await Promise.all([1, 1, 2].map((seed) => inProcess(draw, { ...ONE, seed })));
    expect(again).toEqual(first);
    first!.forEach((value, at) => expect(other![at]).not.toEqual(value));
  });

  test('sees its files age in virtual time', async () => {
    const directory = fs.mkdtempSync(join(os.tmpdir(), 'zkl-times-'));
    onTestFinished(() => fs.rmSync(directory, { recursive: true }));
    const at = (name: string): string => join(directory, name);
    const ages = await inProcess(async () => {
      fs.writeFileSync(at('draft'), 'a');
      await promisify(fs.mkdir)(at('lock'));
      await using log = await fs.promises.open(at('log'), 'a');
      await sleep(2_000);
      await log.write('a');
      fs.renameSync(at('draft'), at('final'));
      fs.mkdirSync(at('lock'), { recursive: true });
      await fs.promises.writeFile(at('old'), 'a');
      await fs.promises.utimes(at('old'), new Date(), new Date(Date.now() - 8_000));
      await sleep(1_000);
      const times = [
        fs.statSync(at('final'), { bigint: true }).mtimeMs,
        (await promisify(fs.stat)(at('lock'))).mtime,
        (await log.stat()).birthtimeMs,
        (await fs.promises.stat(at('log'))).mtimeMs,
        fs.statSync(at('old')).mtime,
      ];
      return times.map((time) => Math.round((Date.now() - Number(time)) / 1_000));
    });
    expect(ages).toEqual([3, 3, 3, 1, 9]);
  });

  test('measures a load of 1 %', async () => {
    const measured = await inProcess(async () => {
      const [cpu, loop, delay] = [process.cpuUsage(), performance.eventLoopUtilization(), monitorEventLoopDelay()];
      delay.enable();
      await sleep(2_000);
      delay.reset();
      const { active } = performance.eventLoopUtilization(loop);
      return [process.cpuUsage(cpu).user / 1e3, active, delay.mean / 1e6, os.loadavg()[0]! * 100].map(Math.round);
    });
    expect(measured).toEqual([20, 20, 10, 1]);
  });

  test('waits for files, modules, hashes and compression while time stands still', async () => {
    const elapsedMs = await inProcess(async (_, sim) => {
      const startMs = sim.nowMs;
      await readFile(new URL(import.meta.url));
      await import('fast-check');
      crypto.pbkdf2Sync('a', 'b', 1, 8, 'sha256');
      await promisify(crypto.pbkdf2)('a', 'b', 10_000, 8, 'sha256');
      await promisify(gzip)(Buffer.alloc(100_000));
      return sim.nowMs - startMs;
    });
    expect(elapsedMs).toBe(0);
  });
});

describe('raises no false alarm about', () => {
  test('clocks that do not call Date.now', async () => {
    const { dates, offsets, intervalMs } = await inProcess(async (_, sim) => {
      const format = new Intl.DateTimeFormat('en', { year: 'numeric', timeZone: 'UTC' });
      const { Now } = Object(Reflect.get(globalThis, 'Temporal')) as {
        Now?: { plainDateISO(zone: string): { year: number } };
      };
      const uuidV7 = Reflect.get(crypto, 'randomUUIDv7') as (() => string) | undefined;
      const times = [Date(), new File([], 'a').lastModified, performance.timeOrigin];
      if (uuidV7) times.push(parseInt(uuidV7().replace('-', '').slice(0, 12), 16));
      const dates = [
        format.format(),
        format.formatToParts()[0]!.value,
        ...times.map((time) => new Date(time).getUTCFullYear()),
      ];
      if (Now) dates.push(Now.plainDateISO('UTC').year);
      const stamps = [performance.mark('a').startTime, performance.measure('b').duration, new Event('c').timeStamp];
      const [offsets, startMs] = [structuredClone(stamps).map((ms) => ms - performance.now()), sim.nowMs];
      setTimeout(() => assert.fail(), 1)[Symbol.dispose]();
      let ticks = 0;
      for await (const _ of every(1_000)) if ((await sleep(800, (ticks += 1))) === 4) break;
      return { dates, offsets, intervalMs: sim.nowMs - startMs };
    });
    expect(new Set(dates.map(Number))).toEqual(new Set([2023]));
    expect(offsets).toEqual([0, 0, 0]);
    expect(intervalMs).toBeCloseTo(4_800, -2);
  });

  test('Web Crypto, whose results arrive in the order of the calls', async () => {
    const finished = await inProcess(async (_, sim) => {
      const [startMs, finished] = [sim.nowMs, [] as number[]];
      const key = await crypto.subtle.importKey('raw', new Uint8Array(8), 'PBKDF2', false, ['deriveBits']);
      const derive = async (iterations: number): Promise<void> => {
        await crypto.subtle.deriveBits(
          { name: 'PBKDF2', hash: 'SHA-256', salt: new Uint8Array(8), iterations },
          key,
          8,
        );
        finished.push(iterations, sim.nowMs - startMs);
      };
      await Promise.all([50_000, 1].map(derive));
      return finished;
    });
    expect(finished).toEqual([50_000, 0, 1, 0]);
  });

  test('ids and connections that differ in a replay', async () => {
    let next = 0;
    const scenario: Scenario = async (sim) => {
      sim.process('a', async (p) => {
        for (const client = p.client(); ; await sleep(1_000)) {
          const id = `id-${next++}`;
          await withLock(client, `/${id}`, () => p.remote((key: string) => ({ key, socket: next }))(id));
        }
      });
      await sim.faults(3_000, ['clockJump']);
    };
    expect(await simulate(scenario, ONE)).toMatchObject({ seeds: 1 });
  });
});

test.each<[string, (p: SimulatedProcess) => unknown]>([
  ['makes calls', (p) => p.remote(ignore)()],
  ['makes no call', () => sleep(1e6)],
  ['returns at once', ignore],
])('every seed kills a holder that %s', async (_, work) => {
  const scenario: Scenario = async (sim) => {
    for (const name of ['a', 'b', 'c', 'd'])
      sim.process(name, async (p) => {
        for (const client = createClient(); ; await sleep(2_000)) await withLock(client, `/${name}`, () => work(p));
      });
    await sim.faults(12_000, ['kill', 'clockJump']);
  };
  const killedHolder = /(\w) acquires ((?!\1 releases)[^])* \1 is killed/;
  await simulate(scenario, { seeds: 3, onTrace: (lines) => expect(lines.join('\n')).toMatch(killedHolder) });
});

describe('a trace', () => {
  test('shows reads, writes and watches, but not those of a lock', async () => {
    let texts: string[] = [];
    await inProcess(
      async () => {
        const client = createClient();
        await client.watch('/a', { data: true }).ready();
        await withLock(client, '/locks/a', () => client.transaction().create('/a', 'one').commit());
        await withLock(client, '/locks/a', () => client.get('/a'), { ifAvailable: true });
      },
      { ...ONE, onTrace: (lines) => (texts = lines.map((line) => line.slice(13))) },
    );
    expect(texts.filter((text) => !/acquires|releases/.test(text)).sort()).toEqual([
      "a is notified: created /a 'one'",
      "a reads from zkl: get /a -> 'one'",
      "a writes to zkl: create /a 'one' -> OK",
    ]);
  });

  test('that ends without progress says who holds and who waits', async () => {
    const scenario: Scenario = async (sim) => {
      for (const [name, other] of ['ab', 'ba'])
        sim.process(name!, async (p) => {
          const client = p.client();
          await withLock(client, `/${name}`, () => sleep(500).then(() => withLock(client, `/${other}`, ignore)));
        });
      await sim.sleep(2_000);
      assert.fail('no progress');
    };
    await expect(simulate(scenario)).rejects.toThrow(
      /a still holds \/a\n.* a has waited for \/b since .*, held by b\n.* b still holds \/b\n.* held by a/,
    );
  });
});

test('a process can write an HTTP response without a socket, as the inject of Fastify does', async () => {
  const respond = () => new ServerResponse(new IncomingMessage(new Socket())).writeHead(200).end('ok').headersSent;
  expect(await inProcess(respond)).toBe(true);
});

describe('rejects', () => {
  const here = /.*simulate\.nightly\.test\.ts:\d+/.source;
  test.each<[string, () => unknown]>([
    ['used real I/O \\(fetch\\)', () => fetch('data:,')],
    ['used real I/O \\(a MessageChannel\\)', () => new MessageChannel().port1.postMessage(1)],
    ['used real I/O \\(Atomics.wait\\)', () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1)],
    ['used real I/O \\(a socket\\)', () => new Socket().write('x')],
    [
      'is in a loop that never yields',
      () => {
        for (const endMs = Date.now() + 1; Date.now() < endMs;);
      },
    ],
    [
      'is in a loop that never yields',
      async () => {
        for (;;) await Promise.resolve();
      },
    ],
  ])('a process that %s, and names the place', async (what, main) => {
    await expect(inProcess(main)).rejects.toThrow(new RegExp(`^Seed 1 .* a ${what} at ${here}`));
  });

  // Node.js 26.0 has neither.
  test.each(['throttle', 'debounce'].filter((name) => name in util))('util.%s, by name', async (name) => {
    const limit = Reflect.get(util, name) as (...values: unknown[]) => () => Promise<void>;
    const call = limit(ignore, ...(name === 'throttle' ? [1, 1_000] : [1_000]));
    await expect(inProcess(() => Promise.all([call(), call()]))).rejects.toThrow(
      new RegExp(`a used util.${name} at ${here}`),
    );
  });

  test.runIf('throttle' in util).each([{ overflow: 'drop' }, { maxPending: 0 }])('a throttle with %o', async (drop) => {
    const throttle = Reflect.get(util, 'throttle') as (...values: unknown[]) => () => Promise<void>;
    const call = throttle(ignore, 1, 3_600_000, drop);
    await expect(inProcess(() => Promise.allSettled([call(), call()]))).rejects.toThrow(
      new RegExp(`a used util.throttle at ${here}`),
    );
  });

  test('a remote call that never returns', async () => {
    const hang = (p: SimulatedProcess) => p.remote({ lockRow: () => new Promise(ignore) }).lockRow();
    await expect(inProcess(hang, { ...ONE, ioTimeoutMs: 1 })).rejects.toThrow(
      new RegExp(`lockRow\\(\\) did not finish.* at ${here}`),
    );
  });

  test('a run that depends on a real value, and names its source', async () => {
    const prime = (): number => Number(crypto.generatePrimeSync(48, { bigint: true }));
    await expect(simulate(calling(prime), ONE)).rejects.toThrow(
      new RegExp(`differ:[^]*does not control crypto.generatePrimeSync\\(\\) at ${here}`),
    );
    await simulate(
      calling(() => prime() > 0),
      ONE,
    );
  });

  test('state that outlives a run, and shows the first difference', async () => {
    let count = 0;
    await expect(
      simulate(
        calling(() => count++),
        ONE,
      ),
    ).rejects.toThrow(new RegExp(`differ:\nfirst: .* -> 0\nsecond: .* -> [1-9].*\nat ${here}`));
  });

  test.each<[string, Scenario]>([
    ['no fault took effect', async () => undefined],
    ['no process made a call', async (sim) => (sim.process('a', ignore), sim.faults(1_000, ['clockJump']))],
    [
      'finished before the first fault',
      async (sim) => {
        sim.process('a', (p) => p.remote(ignore)());
        await sim.sleep(1_000);
        await sim.faults(1_000, ['clockJump']);
      },
    ],
    ['call sim.process() before', (sim) => sim.faults(1_000)],
    ["kinds = [ 'crash' ]: must be", calling(ignore, ['crash' as FaultKind])],
    ["name = 'a': must be a unique", async (sim) => ['a', 'a'].forEach((name) => sim.process(name, ignore))],
    ['ms = NaN', (sim) => sim.sleep(NaN)],
    ['cannot be nested', async () => void (await simulate(calling(ignore)))],
  ])('a scenario with: %s', async (message, scenario) => {
    await expect(simulate(scenario, ONE)).rejects.toThrow(message);
  });

  test.each([{ seeds: 0 }, { seed: 1.5 }, { runs: 5 }, { minimise: 'no' }, { seeds: 1, budgetMs: 1 }])(
    'the options %o',
    async (options) => {
      await expect(simulate(calling(ignore), options as SimulateOptions)).rejects.toMatchObject({
        code: 'BAD_ARGUMENTS',
      });
    },
  );

  test('a malformed ZKL_SEED', async () => {
    vi.stubEnv('ZKL_SEED', 'seven');
    await expect(simulate(calling(ignore))).rejects.toThrow("ZKL_SEED = 'seven': must be a positive integer");
  });

  test('fake timers', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    await expect(simulate(calling(ignore))).rejects.toThrow('setTimeout is faked');
  });
});

test('a time budget runs at least one seed, and the result counts them', async () => {
  expect(await simulate(calling(ignore, ['clockJump']), { budgetMs: 1 })).toMatchObject({ seeds: 1 });
  expect(await simulate(calling(ignore, ['clockJump']), { seeds: 3 })).toMatchObject({ seeds: 3 });
});

test('a process that is killed at its first call stays in virtual time', async () => {
  const scenario: Scenario = async (sim) => {
    sim.process('a', (p) => setInterval(() => void p.client().put('/a', '').catch(ignore), 2_000));
    await sim.faults(10_000, ['kill']);
  };
  expect(await simulate(scenario, { seeds: 3 })).toMatchObject({ seeds: 3 });
});

test('a client that gets no greeting stays in virtual time', async () => {
  const answer = await inProcess(async (p, sim) => {
    const { network } = sim.cluster;
    const connect = network.connect.bind(network);
    network.connect = (from, address) => {
      const socket = connect(from, address);
      if (sim.nowMs < 4_000) socket.cork();
      return socket;
    };
    return (await p.client({ timeoutMs: 30_000 }).get('/')).stat.version;
  });
  expect(answer).toBe(0);
});
