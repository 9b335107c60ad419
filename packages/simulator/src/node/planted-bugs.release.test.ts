import { testPlantedBugs } from '../testing/simulation-level-suite.ts';
import { NODE_LEVEL } from './simulation-level.ts';

testPlantedBugs(NODE_LEVEL);
