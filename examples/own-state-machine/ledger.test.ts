import { stateMachineSuite } from '@zkl/consensus/testing'; // needs the separate packages
import { Ledger } from './ledger.ts';

stateMachineSuite('Ledger', {
  create: () => new Ledger(),
  operations: ['a', 'b', 'a', 'é'].map((id) => Buffer.from(id)),
  read: (ledger) => ledger.payments,
});
