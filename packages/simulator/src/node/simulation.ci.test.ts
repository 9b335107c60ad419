import { testLevel } from '../testing/test-level.js';
import { NODE_LEVEL } from './level.js';

testLevel(NODE_LEVEL, {
  twice: [1, 22, 585],
  seedsMin: 30,
  reached: ['upToDate', 'readReply', 'snapshot saved', 'powerLoss', 'pause', 'damage found', 'member list'],
  committedMin: 10,
  operationsMin: 10,
});
