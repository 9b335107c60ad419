import type { ZnodeVersion } from '@zkl/client-sdk/web';
import { GitCompareArrows, Undo2 } from 'lucide';
import { useMemo } from 'preact/hooks';
import { may } from '../app-shell/connection.ts';
import { Icon } from '../ui/icon.tsx';
import { DownloadButton } from './file-buttons.tsx';
import { DiffView, HexView, TextEditor } from './lazy-views.ts';
import { decodeText, detectFormat, equalData } from './value-text.ts';
import type { Znode } from './conditional-writes.ts';

export interface VersionPanelProps {
  readonly path: string;
  readonly znode: Znode | undefined;
  readonly version: ZnodeVersion;
  readonly onRevert: () => void;
  readonly onClose: () => void;
}

const ignore = (): void => undefined;

/** An earlier version: its diff to the current value, or the value of a deleted znode. */
export function VersionPanel({ path, znode, version, onRevert, onClose }: VersionPanelProps) {
  const number = version.stat?.version;
  const text = useMemo(() => decodeText(version.data), [version]);
  const format = useMemo(() => detectFormat(path, text), [text]);
  const isEqual = znode !== undefined && equalData(znode.data, version.data);
  return (
    <div class="value">
      <div class="toolbar">
        <b>
          <Icon of={GitCompareArrows} />{' '}
          {znode === undefined
            ? `Version ${number}, before the deletion`
            : isEqual
              ? `Version ${number} equals the current value`
              : `From version ${number} to the current value`}
        </b>
        {version.data !== null && <DownloadButton path={path} data={version.data} />}
        <button onClick={onClose}>Close</button>
        {may('write', path) && !isEqual && (
          <button class="primary" onClick={onRevert}>
            <Icon of={Undo2} /> {znode === undefined ? 'Restore' : 'Revert to'} version {number}
          </button>
        )}
      </div>
      {znode !== undefined ? (
        <DiffView key={version.zxid} before={version.data} after={znode.data} format={format} />
      ) : format === 'Bytes' ? (
        <HexView data={version.data} />
      ) : (
        <TextEditor text={text!} language={format} isReadOnly focusRequests={0} onChange={ignore} onSave={ignore} />
      )}
    </div>
  );
}
