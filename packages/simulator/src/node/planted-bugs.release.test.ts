import { testPlantedBugs } from '../testing/test-level.js';
import { NODE_LEVEL } from './simulation-level.js';

testPlantedBugs(NODE_LEVEL);
