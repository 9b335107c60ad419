import type { ChildrenOptions } from './call-options.ts';
import type { ChildrenPage, GetResult, ReadResult, Stat } from './results.ts';
import type { ZklError } from './zkl-error.ts';

/** One read of a multi-read. Set exactly one of `get`, `exists` and `children`. */
export type MultiReadItem =
  | { readonly get: string }
  | { readonly exists: string }
  | ({ readonly children: string } & Pick<ChildrenOptions, 'startAfter' | 'withStat' | 'withData' | 'pageSize'>);

/** The result of one read of a multi-read. */
export type MultiReadAnswer<I extends MultiReadItem> =
  | (I extends { readonly get: string }
      ? { readonly kind: 'node'; readonly node: GetResult }
      : I extends { readonly exists: string }
        ? { readonly kind: 'exists'; readonly stat: Stat | undefined }
        : { readonly kind: 'children'; readonly page: ChildrenPage })
  | { readonly kind: 'failed'; readonly error: ZklError };

/** The result of `multiRead`: one entry per read, in order, all read at the same zxid. */
export interface MultiReadResult<R extends readonly MultiReadItem[]> extends ReadResult {
  readonly answers: { readonly [K in keyof R]: MultiReadAnswer<R[K]> };
}
