// The public exports of this package.
export { createSilentLogger, type LogFields, type Logger } from './logger.ts';
export { openPinoLogger } from './pino-logger.ts';
