import { escapeControls } from '../format.ts';
import { linkTo } from '../app-shell/view-links.ts';
import { nameOf, parentOf } from '../znode-paths.ts';

/** A link to a znode in the tree. The name of `emphasized`, the path or an ancestor, is bold. */
export const PathLink = ({ path, emphasized = path }: { readonly path: string; readonly emphasized?: string }) => (
  <a class="path" href={linkTo('tree', path)}>
    <span>{escapeControls(emphasized.slice(0, emphasized.lastIndexOf('/') + 1))}</span>
    <bdi>{escapeControls(nameOf(emphasized))}</bdi>
    {emphasized !== path && <span>{escapeControls(path.slice(emphasized.length))}</span>}
  </a>
);

/** A link to an ephemeral znode. Of a queue entry, only the parent has a meaningful name. */
export const EntryLink = ({ path }: { readonly path: string }) => (
  <PathLink path={path} emphasized={/\d{10}$/.test(path) ? parentOf(path) : path} />
);
