import { Schedules, SCHEDULES_PATH } from '@zkl/client-sdk/internal/tools';
import { useState } from 'preact/hooks';
import { escapeControls, escapeLines } from '../format.ts';
import { client, may } from '../app-shell/connection.ts';
import { navigate } from '../app-shell/router.ts';
import { nameOf, parentOf } from '../znode-paths.ts';
import { ConfirmDialog } from '../ui/confirm-dialog.tsx';
import { jobCommand } from '../value/equivalent-commands.ts';
import { Time } from './job-facts.tsx';
import type { Job } from './read-jobs.ts';

/** By the subcommand of `zkl schedules` that does the same. */
const ACTIONS = {
  cancel: {
    verb: 'Cancel run',
    method: 'cancel',
    effect:
      'Cancel this run? That aborts its signal, allows no further attempt for its time, and waits for its end. Later times run as usual, and Retry repeats this one.',
  },
  retry: {
    verb: 'Retry',
    method: 'retry',
    effect:
      'The time that has failed runs again, with the same scheduled time and all its attempts, even during a pause.',
  },
  run: {
    verb: 'Run now',
    method: 'runNow',
    effect:
      'A run starts as soon as an instance can run it, even during a pause. If a run is due or waits for a retry, that one starts.',
  },
  pause: {
    verb: 'Pause',
    method: 'pause',
    effect:
      'No further attempt starts until the job is resumed. A running attempt continues. A request of Run now that has not started is dropped.',
  },
  resume: {
    verb: 'Resume',
    method: 'resume',
    effect: 'The times of the pause are recorded as skipped. The job continues with a waiting retry, or its next time.',
  },
  remove: {
    verb: 'Remove',
    method: 'remove',
    effect:
      'This deletes the job with its record, and a run that is due is not made up. Its instances must be stopped first.',
  },
} as const;

type Action = keyof typeof ACTIONS;

export function JobActions({ job }: { readonly job: Job }) {
  const [chosen, setChosen] = useState<Action>();
  // The run that was shown at the click. A later one may have started before the confirmation.
  const [scheduledAt, setScheduledAt] = useState<Date>();
  const open = job.runs.find(({ outcome }) => outcome === 'running' || outcome === 'waiting');
  const failure = job.problems.find(({ kind }) => kind === 'failed');
  const offered: Action[] = ['run', job.isPaused ? 'resume' : 'pause', 'remove'];
  if (failure || (open === undefined && job.runs[0]?.isCancelled)) offered.unshift('retry');
  if (open !== undefined) offered.unshift('cancel');
  const choose = (action: Action): void => {
    const run = action === 'cancel' ? open : action === 'retry' && !failure ? job.runs[0] : undefined;
    setScheduledAt(run?.scheduledAt);
    setChosen(action);
  };
  const [parent, name] = [parentOf(job.path), nameOf(job.path)];
  const perform = async (action: Action): Promise<void> => {
    const schedules = new Schedules(client.value, parent);
    if (action === 'cancel') {
      const { isCancelled, outcome } = await schedules.cancel(name, { scheduledAt });
      if (!isCancelled) throw new Error(`The run ${outcome} before it could be stopped.`);
    } else if (action === 'retry') await schedules.retry(name, { scheduledAt });
    else await schedules[ACTIONS[action].method](name);
    if (action === 'remove') navigate('schedules', may('read', parent) ? parent : '/');
  };
  return (
    <>
      {offered.map((action) => (
        // Pause and Resume share an element, so that it keeps the focus.
        <button key={action === 'resume' ? 'pause' : action} onClick={() => choose(action)}>
          {ACTIONS[action].verb}
        </button>
      ))}
      {chosen && (
        <ConfirmDialog
          title={`${ACTIONS[chosen].verb}: ${escapeControls(job.name)}`}
          verb={ACTIONS[chosen].verb}
          command={jobCommand(chosen, name, parent === SCHEDULES_PATH ? undefined : parent, scheduledAt)}
          dismissal={chosen === 'cancel' ? 'Close' : undefined}
          awaited={chosen === 'cancel' ? 'the run to end' : undefined}
          isDanger={chosen === 'remove' || chosen === 'cancel'}
          onConfirm={() => perform(chosen)}
          onClose={() => setChosen(undefined)}
        >
          {scheduledAt && (
            <p>
              Scheduled for <Time at={scheduledAt} />.
            </p>
          )}
          <p>{ACTIONS[chosen].effect}</p>
          {chosen === 'retry' && failure && <p class="job-problem">{escapeLines(failure.message)}</p>}
          {chosen === 'pause' && job.isRequested && (
            <p class="notice spaced">
              A run is requested now, and will be dropped. To get it, choose Run now after Pause.
            </p>
          )}
          {chosen === 'run' && failure && <p>This does not repeat the time that has failed. Retry does.</p>}
        </ConfirmDialog>
      )}
    </>
  );
}
