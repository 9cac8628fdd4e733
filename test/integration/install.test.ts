import { installSuite } from '../real/install-suite.ts';

installSuite('git');
