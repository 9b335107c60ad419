import { testPlantedBugs } from '../testing/test-level.js';
import { CORE_LEVEL } from './level.js';

testPlantedBugs(CORE_LEVEL);
