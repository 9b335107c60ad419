import type { Stat } from '@zkl/client-sdk/web';
import {
  ArrowDownToLine,
  ArrowUpToLine,
  ChevronDown,
  ChevronRight,
  File,
  Folder,
  FolderOpen,
  TriangleAlert,
  Zap,
} from 'lucide';
import { bytes, count, escapeControls } from '../format.ts';
import { Icon } from '../ui/icon.tsx';
import type { Row } from './tree-rows.ts';

export const ROW_PX = 28;
export const rowId = (index: number): string => `tree-row-${index}`;

export interface TreeRowProps {
  readonly row: Row;
  readonly id: string;
  readonly stat: Stat | undefined;
  readonly isExpanded: boolean;
  readonly isCursor: boolean;
  readonly isSelected: boolean;
  readonly isChanged: boolean;
  readonly hasDraft: boolean;
  readonly onActivate: (row: Row) => void;
  readonly onToggle: (path: string) => void;
}

/** Preact skips an element that it has rendered before, which matters when all rows change. */
const ICONS = {
  collapsed: <Icon of={ChevronRight} />,
  expanded: <Icon of={ChevronDown} />,
  parent: <Icon of={Folder} />,
  openParent: <Icon of={FolderOpen} />,
  ephemeral: <Icon of={Zap} />,
  leaf: <Icon of={File} />,
};

const NOTES = {
  earlier: { icon: ArrowUpToLine, text: () => 'Back to the first children' },
  later: { icon: ArrowDownToLine, text: () => 'Show the next children' },
  problem: { icon: TriangleAlert, text: (problem: string) => problem },
} as const;

export function TreeRow(props: TreeRowProps) {
  const { row, stat, isExpanded } = props;
  const common = {
    id: props.id,
    role: 'treeitem',
    'aria-level': row.depth + 1,
    style: { '--depth': row.depth },
    onClick: () => props.onActivate(row),
  } as const;
  const cursor = props.isCursor ? ' cursor' : '';
  if (row.kind !== 'znode') {
    const { icon, text } = NOTES[row.kind];
    return (
      <div {...common} class={`${row.kind}${cursor}`} aria-selected={false} title={text(row.label)}>
        <span class="twist" />
        <Icon of={icon} />
        <span class="name">{text(row.label)}</span>
      </div>
    );
  }

  const name = escapeControls(row.label);
  const children = stat?.numChildren ?? 0;
  const isEphemeral = stat !== undefined && stat.ephemeralOwner !== 0n;
  const kind = children > 0 ? 'parent' : isEphemeral ? 'ephemeral' : 'leaf';
  const details = [
    children > 0 && (children === 1 ? ' child' : ' children'),
    isEphemeral && ' ephemeral',
    props.hasDraft && ' unsaved draft',
  ];
  const toggle = (event: MouseEvent): void => {
    event.stopPropagation();
    props.onToggle(row.path);
  };
  return (
    <div
      {...common}
      class={`${props.isChanged ? 'changed' : ''}${cursor}`}
      aria-posinset={row.position + 1}
      aria-setsize={row.siblings}
      aria-selected={props.isSelected}
      aria-expanded={children > 0 ? isExpanded : undefined}
    >
      <span class="twist" onClick={children > 0 ? toggle : undefined}>
        {children > 0 && ICONS[isExpanded ? 'expanded' : 'collapsed']}
      </span>
      <span class={kind}>{ICONS[kind === 'parent' && isExpanded ? 'openParent' : kind]}</span>
      <span class="name" title={name}>
        {name}
      </span>
      {props.hasDraft && <span class="draft-mark" title="Unsaved draft" aria-hidden="true" />}
      {stat && (
        <small class={children > 0 ? 'count' : ''}>{children > 0 ? count(children) : bytes(stat.dataLength)}</small>
      )}
      {details.some(Boolean) && <span class="spoken">{details.filter(Boolean).join('')}</span>}
    </div>
  );
}
