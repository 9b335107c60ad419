import { ZklError } from '@zkl/client-sdk';
import * as fc from 'fast-check';
import { withEnvironment } from '../../../packages/client-sdk/src/environment.ts';
import { bytesOfText, codeOf, must, textOf, type FuzzTarget } from '../engine/target.ts';

const endpointsVariable: FuzzTarget = {
  name: 'client-environment',
  covers: ['packages/client-sdk/src/environment.ts'],
  valid: fc
    .constantFrom(
      '127.0.0.1:7001,[::1]:7002',
      'zkls://a.example:443/app?caFile=ca.pem&tokenFile=%2Frun%2Ftoken&clearText=false',
      'http://127.0.0.1:7001, https://b.example?serverName=zkl&timeoutMs=5000',
    )
    .map(bytesOfText),
  run: (input) => {
    try {
      const options = withEnvironment({ timeoutMs: 1 }, { ZKL_ENDPOINTS: textOf(input) });
      must('endpoints' in options, 'options without endpoints');
      must('timeoutMs' in options && options.timeoutMs === 1, 'the environment has replaced an explicit option');
      return 'options';
    } catch (error) {
      return codeOf(error, ZklError);
    }
  },
};

/** The environment variables that configure a client. */
export const environmentTargets: readonly FuzzTarget[] = [endpointsVariable];
