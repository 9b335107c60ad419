import { group, type Component } from './independent-components.ts';
import type { Call, ChildEntry, ChildrenItem } from './record.ts';
import { touchedBy } from './touched-keys.ts';
import { byBytes, childPath, parentOf } from './tree-model.ts';

type List = Call & ChildrenItem;

/**
 * Divides a component further, where only lists of children hold it together. Each part gets a copy
 * of such a list with its own znodes. A child that no other call touches stays with the parent.
 *
 * The replay loses nothing by this, because it compares all copies with the state at one zxid. It
 * then tries the orders of each part's writes of unknown outcome separately, and not in every
 * combination with those of the other parts.
 */
export function splitLists(component: Component): Component[] {
  const parts = group(
    component.calls.map((call) => ({
      call,
      touched: isList(call) ? { keys: [call.path], relating: [], created: [], missing: [] } : touchedBy(call),
    })),
  );
  if (parts.length === 1) return [component];
  const lists = new Map<string, List[]>();
  for (const list of component.calls.filter(isList)) {
    if (!lists.has(list.path)) lists.set(list.path, []);
    lists.get(list.path)!.push(list);
  }
  const touched = new Set(parts.flatMap(({ keys }) => [...keys]));
  return parts.map(({ calls, keys, creatable }) => {
    const parents = [...keys].filter((key) => key.startsWith('/')).map(parentOf);
    const copies = [...new Set([...keys, ...parents])].flatMap((parent) => {
      const isOwn = (entry: string | ChildEntry): boolean => {
        const path = childPath(parent, nameOf(entry));
        return keys.has(touched.has(path) ? path : parent);
      };
      return (lists.get(parent) ?? []).map((list) => ({ ...list, entries: list.entries?.filter(isOwn) }));
    });
    const listed = copies.filter(({ path }) => keys.has(path)).flatMap((list) => touchedBy(list).keys);
    return {
      calls: [...calls.filter((call) => !isList(call)), ...copies],
      keys: new Set([...keys, ...listed]),
      creatable,
    };
  });
}

/**
 * Whether a call is a list that can be split. The copies would show neither where a page ends that
 * has more after it, nor that the names are in the wrong order.
 */
function isList(call: Call): call is List {
  if (call.kind !== 'children' || call.more === true) return false;
  const names = (call.entries ?? []).map(nameOf);
  return names.every((name, index) => index === 0 || byBytes(names[index - 1]!, name) < 0);
}

function nameOf(entry: string | ChildEntry): string {
  return typeof entry === 'string' ? entry : entry.name;
}
