import { Download, Upload } from 'lucide';
import { useRef } from 'preact/hooks';
import { messageOf } from '../format.ts';
import { nameOf } from '../znode-paths.ts';
import { Icon } from '../ui/icon.tsx';

export function DownloadButton({ path, data }: { readonly path: string; readonly data: Uint8Array }) {
  const download = (): void => {
    const link = document.createElement('a');
    // With this type, a browser never renders the value.
    link.href = URL.createObjectURL(new Blob([data.slice()], { type: 'application/octet-stream' }));
    link.download = nameOf(path) || 'root';
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
  };
  return (
    <button class="square" aria-label="Download" title="Download" onClick={download}>
      <Icon of={Download} />
    </button>
  );
}

export interface UploadButtonProps {
  /** A file is read only if this returns true for its size. */
  readonly acceptSize: (bytes: number) => boolean;
  readonly onLoad: (data: Uint8Array) => void;
  readonly onProblem: (message: string) => void;
}

export function UploadButton({ acceptSize, onLoad, onProblem }: UploadButtonProps) {
  const input = useRef<HTMLInputElement>(null);
  const read = (): void => {
    const file = input.current!.files?.[0];
    // Otherwise, choosing the same file again would fire no event.
    input.current!.value = '';
    if (file === undefined || !acceptSize(file.size)) return;
    file.arrayBuffer().then(
      (buffer) => onLoad(new Uint8Array(buffer)),
      (error: unknown) => onProblem(`The file cannot be read. Nothing was written. ${messageOf(error)}`),
    );
  };
  return (
    <>
      <button
        class="square"
        aria-label="Upload"
        title="Upload a file as the value"
        onClick={() => input.current!.click()}
      >
        <Icon of={Upload} />
      </button>
      <input ref={input} type="file" hidden onChange={read} />
    </>
  );
}
