import { testPlantedBugs } from '../testing/simulation-level-suite.js';
import { WORLD_LEVEL } from './simulation-level.js';

testPlantedBugs(WORLD_LEVEL);
