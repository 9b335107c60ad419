import { testPlantedBugs } from '../testing/simulation-level-suite.ts';
import { WORLD_LEVEL } from './simulation-level.ts';

testPlantedBugs(WORLD_LEVEL);
