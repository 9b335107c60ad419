import { testPlantedBugs } from '../testing/simulation-level-suite.js';
import { NODE_LEVEL } from './simulation-level.js';

testPlantedBugs(NODE_LEVEL);
