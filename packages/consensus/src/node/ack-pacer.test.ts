import { expect, it } from 'vitest';
import type { Message } from '../core/messages.ts';
import { AckPacer } from './ack-pacer.ts';

function congested() {
  const [sent, tasks] = [[] as string[], [] as (() => void)[]];
  const pacer = new AckPacer({
    send: (_to, { kind, attempt }: Message & { attempt?: number }) => void sent.push(`${kind} ${attempt}`),
  });
  const downstream = { isCongested: true, wait: (task: () => void) => void tasks.push(task) };
  pacer.downstream = downstream;
  const send = (kind: Message['kind'], attempt: number, isServingFollower = true) =>
    pacer.send({ to: 1, message: { kind, attempt } as Message }, isServingFollower);
  const proceed = () => tasks.splice(0).forEach((task) => task());
  return { downstream, sent, send, proceed };
}

it('no ack overtakes one that is held, and none is held once that is sent', () => {
  const { downstream, sent, send, proceed } = congested();
  send('ack', 1);
  downstream.isCongested = false;
  send('ack', 2);
  expect(sent).toEqual([]);
  proceed();
  send('ack', 3);
  expect(sent).toEqual(['ack 2', 'ack 3']);
});

it('holds no other message, and no ack of a server that is still synchronizing', () => {
  const { sent, send } = congested();
  send('ackEpoch', 1);
  send('ack', 2, false);
  expect(sent).toEqual(['ackEpoch 1', 'ack 2']);
});
