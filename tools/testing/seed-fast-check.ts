/** Gives fast-check the run's first seed. By default it would take a new one for each property. */
import { firstSeed } from '@zkl/dev-tools/seeds';
import * as fc from 'fast-check';

fc.configureGlobal({ seed: firstSeed() });
