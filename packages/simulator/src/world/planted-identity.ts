import { fromBinary, toBinary, type DescMethod, type Message } from '@bufbuild/protobuf';
import { splitOperations, type EpochMark, type LogStore, type LogWrite } from '@zkl/consensus';
import { ClusterService, ZnodeService, SessionService, WatchService } from '@zkl/protocol';
import type { ServerDependencies } from '@zkl/server/testing';
import { decodeCommand } from '@zkl/wire';
import type { ClientMessage, ServerMessage } from './call-messages.ts';
import type { ChannelHooks } from './channel-hooks.ts';

const STORE_SWITCHES = ['id-told-before-it-is-committed', 'snapshot-without-its-id', 'marks-without-time'];

/**
 * Plants bugs in how a server's store records the cluster's identity.
 *
 * - `id-told-before-it-is-committed`: the UUID is adopted when logged, not when committed.
 * - `snapshot-without-its-id`: the cluster UUID of a snapshot is not recorded.
 * - `marks-without-time`: an epoch is identified only by its leader, without its start time.
 */
export function plantInStore(bugs: ReadonlySet<string>, store: Required<LogStore>): Required<LogStore> {
  if (!STORE_SWITCHES.some((name) => bugs.has(name))) return store;
  const note: Required<LogStore>['note'] = async (changes) => {
    if (!bugs.has('snapshot-without-its-id')) return store.note(changes);
    const { history: _, parent: __, ...others } = changes;
    return store.note(others);
  };
  const write = async (written: LogWrite): Promise<void> => {
    await store.write(written);
    const id = bugs.has('id-told-before-it-is-committed') ? idIn(written) : undefined;
    if (id !== undefined && !store.notes.has('history')) await store.note({ history: id });
  };
  return new Proxy(store, {
    get: (target, name) => {
      if (name === 'note') return note;
      if (name === 'write') return write;
      if (name === 'epochMarks' && bugs.has('marks-without-time')) return target.epochMarks.map(withoutTime);
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? (value as () => unknown).bind(target) : value;
    },
  });
}

function withoutTime({ epoch, leader }: EpochMark): EpochMark {
  return { epoch, leader, timeMs: 0 };
}

function idIn({ blocks }: LogWrite): string | undefined {
  for (const { payload } of blocks) {
    for (const operation of payload.byteLength === 0 ? [] : splitOperations(payload)) {
      const command = decodeCommand(operation)?.command;
      if (command?.kind === 'nameHistory') return Buffer.from(command.id).toString('hex');
    }
  }
  return undefined;
}

type Witness = Parameters<NonNullable<ServerDependencies['aroundWitness']>>[0];

/** Plants `copy-is-a-witness`: a state copied from a snapshot counts as independent evidence. */
export function plantInWitness(bugs: ReadonlySet<string>, witness: Witness): Witness {
  return bugs.has('copy-is-a-witness')
    ? { isWitness: true, confirm: () => undefined, revoke: async () => {} }
    : witness;
}

const METHODS = new Map<string, DescMethod>(
  [ClusterService, ZnodeService, SessionService, WatchService].flatMap((service) =>
    service.methods.map((method): [string, DescMethod] => [`/${service.typeName}/${method.name}`, method]),
  ),
);

/** The default values to which protobuf fields are reset, by field name or `Message.field`. */
type Defaults = Readonly<Record<string, unknown>>;

/** Clears some fields in all messages between a client and its servers. */
export class WithoutFields implements ChannelHooks {
  readonly #methods = new Map<string, DescMethod>();
  readonly #defaults: Defaults;

  constructor(defaults: Defaults) {
    this.#defaults = defaults;
  }

  readonly onSend: ChannelHooks['onSend'] = (server, message): ClientMessage => {
    if (message.kind === 'open' || message.kind === 'call') {
      const method = METHODS.get(message.path);
      if (method !== undefined) this.#methods.set(`${server}/${message.id}`, method);
    }
    if (message.kind !== 'call' && message.kind !== 'message') return message;
    const schema = this.#methods.get(`${server}/${message.id}`)?.input;
    if (schema === undefined) return message;
    return { ...message, bytes: toBinary(schema, cleared(fromBinary(schema, message.bytes), this.#defaults)) };
  };

  readonly onMessage: ChannelHooks['onMessage'] = (server, message): ServerMessage => {
    if (message.kind !== 'answer' && message.kind !== 'message') return message;
    const schema = this.#methods.get(`${server}/${message.id}`)?.output;
    if (schema === undefined) return message;
    return { ...message, bytes: toBinary(schema, cleared(fromBinary(schema, message.bytes), this.#defaults)) };
  };
}

/** A client that neither sends nor receives the cluster UUID (bug `client-follows-any-address`). */
export class WithoutClusterUuid extends WithoutFields {
  constructor(others: Defaults = {}) {
    super({ history: new Uint8Array(0), parentHistory: new Uint8Array(0), ...others });
  }
}

function cleared<M extends Message>(message: M, defaults: Defaults): M {
  const fields = message as unknown as Record<string, unknown>;
  for (const [name, value] of Object.entries(fields)) {
    const empty = defaults[name] ?? defaults[`${message.$typeName}.${name}`];
    if (empty !== undefined) fields[name] = empty;
    else if (typeof value === 'object' && value !== null && !ArrayBuffer.isView(value))
      cleared(value as Message, defaults);
  }
  return message;
}
