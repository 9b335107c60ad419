import { enterTask, type Task } from './async-task-context.ts';
import type { Work } from './run-user-function.ts';

/** Starts the task of the next loop body, if any. Call the result when the generator resumes. */
export type StartBody = (work: Work) => (() => void) | undefined;

/**
 * Makes the body of a `for await` loop over a generator a task, which `client.close()` waits for.
 * A caller of `next()` has no body and may never resume the generator, so it gets no task.
 */
export function withLoopTasks<T>(
  generate: (startBody: StartBody) => AsyncGenerator<T, void, undefined>,
): AsyncGenerator<T, void, undefined> {
  let isLoop = false;
  let body: Task | undefined;
  const generator = generate((work) => {
    if (!isLoop) return undefined;
    body = work.task;
    return work.start();
  });
  const next = generator.next.bind(generator);
  generator[Symbol.asyncIterator] = () => {
    isLoop = true;
    return generator;
  };
  generator.next = async () => {
    const result = await next();
    if (result.done === true) return result;
    return {
      done: false,
      // A generator cannot wrap the loop's body in an async context. The loop reads this property
      // right before the body and in its context, so entering here affects no other code.
      get value(): T {
        if (body !== undefined) enterTask(body);
        return result.value;
      },
    };
  };
  return generator;
}
