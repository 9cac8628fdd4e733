import { writeFileSync } from 'node:fs';
import { COMMANDS } from '../../internal/cli/commands/index.ts';
import { referenceText } from '../../internal/cli/reference.ts';

writeFileSync(new URL('../../docs/reference/cli.md', import.meta.url), referenceText(COMMANDS));
