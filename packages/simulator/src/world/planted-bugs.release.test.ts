import { testPlantedBugs } from '../testing/test-level.js';
import { WORLD_LEVEL } from './simulation-level.js';

testPlantedBugs(WORLD_LEVEL);
