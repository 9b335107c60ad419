import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';

/** After each change, a mirror equals the committed state of its subtree at the mirror's zxid. */
export function mirrorIsState(world: WorldView): WorldChecker {
  return {
    onMirror: (client, path, zxid, znodes) => {
      const expected = world.committed.allAt({ path, scope: 'subtree', types: [] }, zxid);
      const differs = [...expected].find(([name, { data }]) => znodes.get(name) !== data);
      const extra = [...znodes.keys()].find((name) => !expected.has(name));
      if (differs === undefined && extra === undefined) return;
      const description =
        differs === undefined
          ? `${extra} is there`
          : `${differs[0]} is ${znodes.get(differs[0])}, not ${differs[1].data}`;
      world.violate('mirror-is-state', `${client.name}'s mirror of ${path} at ${showZxid(zxid)}: ${description}`);
    },
  };
}
