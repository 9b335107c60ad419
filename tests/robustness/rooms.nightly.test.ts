/**
 * Runs examples/rooms as three processes on three servers, through deploys, kills and a freeze.
 * All rooms stay loaded.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { sample } from '@zkl/dev-tools/sample';
import { expect, test } from 'vitest';
import { Connections } from '../../examples/rooms/connections.ts';
import type { Acknowledgement, Message, Request } from '../../examples/rooms/protocol.ts';
import { buildFile } from '../build/build-program.ts';
import { makeBuildDirectory } from '../build/reaper.ts';
import { Cleanup } from '../support/cleanup.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { eventually, PATIENCE_MS, until } from '../support/until.ts';

const ROOMS = sample(300);
/** Each sender has one message in flight, for at least the second that a save takes. */
const SENDERS = Math.min(400, Math.ceil(ROOMS / 3));
const ROUND_MS_MAX = 2 * PATIENCE_MS + 30 * ROOMS;
const EXAMPLE = fileURLToPath(new URL('../../examples/rooms', import.meta.url));
/** The store's error for an owner that saves after the next one has loaded. */
const STALE_TOKEN = 'BAD_VERSION';

interface Instance {
  readonly child: ChildProcess;
  readonly address: string;
}

/** Sends messages to all rooms in turn, through one socket for each instance. */
class Load {
  /** The instances to which a load balancer would send. */
  readonly addresses = new Set<string>();
  readonly acknowledged = Array.from({ length: ROOMS }, () => [] as (Acknowledgement & { readonly id: string })[]);
  readonly problems: string[] = [];
  staleSaves = 0;
  retries = 0;
  readonly #connections = new Connections();
  #senders: Promise<void>[] = [];
  /** The rooms that have acknowledged no message of this round. */
  #due = new Set<number>();
  #count = 0;
  #isStopping = false;
  #isClosed = false;

  start(): void {
    this.#senders = Array.from({ length: SENDERS }, async () => {
      while (!this.#isStopping) await this.#post(this.#count++);
    });
  }

  /** Waits until every room has acknowledged a message that was sent after this call. */
  async round(name: string): Promise<void> {
    const startMs = performance.now();
    const due = (this.#due = new Set(this.acknowledged.keys()));
    await until(`every room to serve ${name}`, () => due.size === 0, ROUND_MS_MAX);
    process.stdout.write(`every room served ${name}, in ${Math.round((performance.now() - startMs) / 1_000)} s\n`);
  }

  /** Sends a request once, and records the reply. */
  async attempt(address: string, request: Request, via = this.#connections): Promise<Acknowledgement | string> {
    const history = this.acknowledged[Number(request.room)]!;
    const newest = history.reduce((most, { token }) => (BigInt(token) > most ? BigInt(token) : most), 0n);
    const reply = await via.send(address, request);
    if ('error' in reply) {
      if (!reply.canRetry) this.problems.push(reply.error);
      if (reply.error.includes(STALE_TOKEN)) this.staleSaves += 1;
      return reply.error;
    }
    if (BigInt(reply.token) < newest) this.problems.push(`a former owner of room ${request.room} acknowledged`);
    history.push({ ...reply, id: request.id });
    return reply;
  }

  async finish(): Promise<void> {
    this.#isStopping = true;
    await eventually('the last messages', Promise.all(this.#senders));
  }

  close(): void {
    this.#isStopping = this.#isClosed = true;
    this.#connections.close();
  }

  async #post(count: number): Promise<void> {
    const [room, due] = [count % ROOMS, this.#due];
    const request = { room: String(room), id: String(count), text: 'hello' };
    for (let retries = 0; !this.#isClosed; retries++) {
      const all = [...this.addresses];
      // All instances get the first message of a room, and race to claim it.
      const chosen = count < ROOMS && retries === 0 ? all : [all[Math.floor(Math.random() * all.length)]!];
      const replies = await Promise.all(chosen.map((address) => this.attempt(address, request)));
      if (replies.some((reply) => typeof reply !== 'string')) return void due.delete(room);
      this.retries += 1;
      await sleep(Math.min(1_000, 100 * 2 ** retries));
    }
  }
}

test(
  `${ROOMS} rooms lose no acknowledged message, and never have two owners`,
  { timeout: 12 * ROUND_MS_MAX },
  async () => {
    await using cleanup = new Cleanup();
    const outDir = await makeBuildDirectory(join(import.meta.dirname, '..'), 'rooms-');
    cleanup.add(() => rm(outDir, { recursive: true, force: true }));
    await buildFile(join(EXAMPLE, 'instance.ts'), outDir);
    const cluster = await ProcessCluster.of(cleanup, 3);
    await cluster.serve(cluster.ids);
    const [load, probes] = [new Load(), new Connections()];

    async function start(): Promise<Instance> {
      const settings = { ZKL_ENDPOINTS: cluster.endpoints.join(), SAVE_MS: '1000', IDLE_MS: '3600000' };
      const env = { ...settings, NODE_OPTIONS: '--disable-warning=ZklWarning' };
      const child = spawn(process.execPath, [join(outDir, 'instance.js')], {
        env,
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      cleanup.add(() => child.kill('SIGKILL'));
      const [line] = (await eventually('an instance to listen', once(child.stdout, 'data'))) as [Buffer];
      const address = String(line).trim();
      load.addresses.add(address);
      return { child, address };
    }
    async function stop({ child, address }: Instance, signal: NodeJS.Signals): Promise<unknown> {
      child.kill(signal);
      const [code] = (await eventually('an instance to exit', once(child, 'exit'))) as [unknown];
      load.addresses.delete(address);
      return code;
    }
    const roomsOf = ({ address }: Instance): number[] =>
      load.acknowledged.flatMap((history, room) => (history.at(-1)?.owner === address ? room : []));
    const instances = await Promise.all([start(), start(), start()]);
    const takeBusiest = (): Instance => instances.sort((a, b) => roomsOf(a).length - roomsOf(b).length).pop()!;
    cleanup.add(() => (load.close(), probes.close()));
    load.start();
    await load.round('at first');

    for (const deploy of [1, 2]) {
      for (const old of instances.splice(0)) {
        instances.push(await start());
        expect(await stop(old, 'SIGTERM')).toBe(0);
      }
      await load.round(`after deploy ${deploy}`);
    }

    const leader = await cluster.untilLeader();
    await cluster.stop([leader], 'SIGKILL');
    await load.round('after the kill of the leader');
    await cluster.serve([leader]);

    await stop(takeBusiest(), 'SIGKILL');
    instances.push(await start());
    await load.round('after the kill of an instance');
    expect(load.staleSaves, 'saves that only the fencing token has stopped').toBe(0);

    const frozen = takeBusiest();
    const rooms = roomsOf(frozen).slice(0, 100);
    expect(rooms).not.toEqual([]);
    const probe = (room: number, id: string) =>
      load.attempt(frozen.address, { room: String(room), id, text: '' }, probes);
    await probe(rooms[0]!, 'opens the socket');
    frozen.child.kill('SIGSTOP');
    load.addresses.delete(frozen.address);
    await load.round('while an instance is frozen');
    // These wait in its socket, for rooms that it still has in memory. It must not accept them.
    const late = Promise.all(rooms.map((room) => probe(room, 'late')));
    frozen.child.kill('SIGCONT');
    for (const reply of await late) {
      if (typeof reply === 'string') expect(reply).not.toContain(STALE_TOKEN);
      else expect(reply.owner).not.toBe(frozen.address);
    }
    load.addresses.add(frozen.address);
    await load.round('after it has resumed');

    await load.finish();
    for (const instance of [...instances, frozen]) expect(await stop(instance, 'SIGTERM')).toBe(0);
    const client = cluster.client(...cluster.ids);
    let seen = 0;
    for await (const { name, data } of client.children('/rooms', { withData: true })) {
      const ids = (JSON.parse(new TextDecoder().decode(data!)) as Message[]).map(({ id }) => id);
      if (new Set(ids).size < ids.length) load.problems.push(`room ${name} has a message twice`);
      for (const { id, position } of load.acknowledged[Number(name)]!)
        if (ids[position - 1] !== id) load.problems.push(`room ${name} has lost the message ${id}`);
      seen += 1;
    }
    expect({ seen, problems: load.problems.slice(0, 20) }).toEqual({ seen: ROOMS, problems: [] });
    const all = load.acknowledged.flat();
    const owners = new Set(all.map(({ token }) => token)).size;
    process.stdout.write(`${all.length} acknowledgements from ${owners} claims, none lost; ${load.retries} retries\n`);
  },
);
