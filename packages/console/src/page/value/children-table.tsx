import type { Client } from '@zkl/client-sdk/web';
import { previewValue } from './value-preview.ts';
import { ago, bytes, count, escapeControls } from '../format.ts';
import { usePolled } from '../app-shell/poll-while-visible.ts';
import { LOCAL, may } from '../app-shell/connection.ts';
import { linkTo } from '../app-shell/view-links.ts';
import { Empty } from '../ui/empty-state.tsx';

const CHILDREN_MAX = 50;
/** Larger values are not read. */
const PREVIEW_BYTES_MAX = 1_000;

async function readChildren(client: Client, path: string, signal: AbortSignal) {
  const options = { ...LOCAL, signal };
  const { children } = await client.listChildren(path, { ...options, pageSize: CHILDREN_MAX, withStat: true });
  const small = children.filter(({ stat }) => stat && stat.numChildren === 0 && stat.dataLength <= PREVIEW_BYTES_MAX);
  const reads = small.map((child) => ({ get: child.path }));
  const answers = reads.length === 0 ? [] : (await client.multiRead(reads, options)).answers;
  return children.map((child) => {
    const answer = answers[small.indexOf(child)];
    return { ...child, preview: answer?.kind === 'node' ? previewValue(answer.node.data) : undefined };
  });
}

/** The first children of a znode, with their values if those are small. */
export function ChildrenTable({ path, total }: { readonly path: string; readonly total: number }) {
  const { value: children = [] } = usePolled((client, signal) => readChildren(client, path, signal), 1_000, [path]);
  if (total === 0)
    return <Empty title="No znodes yet">{may('write', path) && 'To create one, choose New child.'}</Empty>;
  return (
    <div class="children">
      <ul aria-label="Children">
        {children.map(({ name, path: child, stat, preview }) => (
          <li key={name}>
            <a href={linkTo('tree', child)}>
              <b title={escapeControls(name)}>{escapeControls(name)}</b>
              {preview !== undefined ? (
                <code>{preview}</code>
              ) : (
                <small>
                  {stat &&
                    (stat.numChildren > 0
                      ? `${count(stat.numChildren)} ${stat.numChildren === 1 ? 'child' : 'children'}`
                      : bytes(stat.dataLength))}
                </small>
              )}
              <small>{stat && stat.mtime > 0 && ago(stat.mtime)}</small>
            </a>
          </li>
        ))}
      </ul>
      {total > CHILDREN_MAX && children.length > 0 && (
        <p class="quiet">
          The first {children.length} of {count(total)} children. The tree lists the others.
        </p>
      )}
    </div>
  );
}
