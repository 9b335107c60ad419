import type { Calls } from '../client/api/calls.ts';
import type { Session } from '../client/api/session.ts';
import type { Mirror } from '../base/api/mirror.ts';
import { openMirrorWithRetry } from './internal/retry.ts';
import { childrenAmong, putSorted } from './internal/sorted-children.ts';
import { recipeWrite } from './internal/handover.ts';
import { withParent } from './internal/ownership/own-znode.ts';
import { PersistentEphemeral } from './persistent-ephemeral.ts';
import type { Client } from '../client/api/client.ts';
import { isZklError } from '../base/api/zkl-error.ts';
import { WITH_CONTAINERS } from '../base/call-markers/with-containers.ts';
import { checkArguments } from '../base/options/call-arguments.ts';
import { requirePath } from '../base/options/path.ts';
import { failAs } from './internal/reword-error.ts';

/** A member of a group. */
export interface Member {
  readonly name: string;
  /** The data that the member published when it joined. */
  readonly data: string;
}

/** A view of the group that is kept up to date. */
export interface GroupView extends AsyncDisposable {
  /** Returns the members, sorted by name. */
  members(): readonly Member[];
  /** False while the view shows the last known members: see `Mirror.isCurrent`. */
  readonly isCurrent: boolean;
  /**
   * Calls `callback` when the group changes. Returns a function that unsubscribes. An exception of
   * the callback goes to the client's logger, and the view stays up to date.
   */
  onChange(callback: (members: readonly Member[]) => void): () => void;
  close(): Promise<void>;
}

/**
 * Group membership, with one ephemeral znode per member.
 *
 * Guarantees: a member stays in the group until it leaves or its session expires. A view shows the
 * whole group at one zxid.
 *
 * Not guaranteed: that a listed member is alive right now. A member that has died stays listed
 * until its session expires.
 */
export class Group {
  readonly path: string;
  readonly #calls: Calls;

  /** @param calls - A client, or a session. */
  constructor(calls: Calls, path: string) {
    checkArguments('new Group(calls, path)', undefined, arguments[2]);
    this.path = requirePath(path);
    this.#calls = calls;
  }

  /**
   * Joins the group under a unique name, for the lifetime of a session.
   *
   * @throws {@link ZklError} `NODE_EXISTS` if the name is taken.
   */
  async join(session: Session, name: string, data = ''): Promise<void> {
    checkArguments('join(session, name, data)', undefined, arguments[3]);
    const path = `${this.path}/${name}`;
    const create = (): Promise<unknown> => session.create(path, data, { ...WITH_CONTAINERS, mode: 'ephemeral' });
    using _ = recipeWrite(session);
    await withParent(session, path, create).catch(failAs('join'));
  }

  /**
   * Joins the group for the lifetime of this process: if the session expires, it joins again with a
   * new session. Call `close` on the result to leave.
   */
  stay(client: Pick<Client, 'session'>, name: string, data = ''): PersistentEphemeral {
    checkArguments('stay(client, name, data)', undefined, arguments[3]);
    return new PersistentEphemeral(client, `${this.path}/${name}`, data);
  }

  /** Resolves with the current members. */
  async members(): Promise<readonly Member[]> {
    const members: Member[] = [];
    try {
      for await (const { name, data } of this.#calls.children(this.path, { withData: true })) {
        members.push({ name, data: new TextDecoder().decode(data ?? new Uint8Array(0)) });
      }
    } catch (error) {
      if (!isZklError(error, 'NO_NODE')) throw error;
    }
    return members;
  }

  /** Opens a view of the group that is kept up to date. Waits while the cluster is unavailable. */
  async follow(): Promise<GroupView> {
    return viewOf(await openMirrorWithRetry(this.#calls, this.path));
  }
}

function viewOf(mirror: Mirror): GroupView {
  const list: Member[] = [];
  const apply = (paths?: readonly string[]): void => {
    for (const [name, node] of childrenAmong(mirror, paths)) putSorted(list, name, node && { name, data: node.text() });
  };
  apply();
  mirror.onChange(({ paths }) => apply(paths));
  const members = (): readonly Member[] => list.map(({ name, data }) => ({ name, data }));
  return {
    members,
    get isCurrent() {
      return mirror.isCurrent;
    },
    onChange: (callback) => mirror.onChange(() => callback(members())),
    close: () => mirror.close(),
    [Symbol.asyncDispose]: () => mirror.close(),
  };
}
