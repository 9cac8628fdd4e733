import { controllerRotationSuite } from '../real/controller-rotation-suite.ts';

controllerRotationSuite(3);
