import { controllerRotationSuite } from './controller-rotation-suite.ts';

controllerRotationSuite(1);
