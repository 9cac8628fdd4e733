// Builds dist/ for `npm ci`, `npm pack` and an install from a git URL.
// This is JavaScript because it runs on the host's Node.js, which may not read TypeScript.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, lstatSync, mkdirSync, readFileSync, realpathSync, unlinkSync } from 'node:fs';
import { basename, join } from 'node:path';

if (process.platform === 'win32') {
  process.stderr.write('error: Ichor does not run on Windows. Install it in WSL (Windows Subsystem for Linux).\n');
  process.exit(2);
}

/** @param {string[]} args */
function npm(args) {
  // The outer npm passes its options down in the environment, and scripts parse its standard output.
  const local = ['--global=false', '--location=project', '--prefix=.', '--dry-run=false'];
  execFileSync('npm', [...args, ...local], { stdio: ['ignore', process.stderr, process.stderr] });
}

/**
 * `npm install --global GIT_URL` passes --global to the install that it runs in its temporary clone. That replaces
 * the package's directory with a link to the clone, which npm then deletes. Put the directory and its Node.js back.
 */
function repairGlobalInstall() {
  const installed = join(process.env.npm_config_global_prefix ?? '', 'lib/node_modules/ichor');
  if (!existsSync(installed) || !lstatSync(installed).isSymbolicLink() || realpathSync(installed) !== realpathSync('.'))
    return;
  unlinkSync(installed);
  mkdirSync(installed);
  const { optionalDependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
  for (const name of Object.keys(optionalDependencies)) {
    const runtime = join('node_modules', name);
    if (existsSync(runtime)) cpSync(runtime, join(installed, runtime), { recursive: true });
  }
}

const isTemporaryClone = basename(process.cwd()).startsWith('git-clone');
// In that clone npm runs this script twice: after the install, with this variable set, and again before packing.
if (isTemporaryClone && process.env._PACOTE_NO_PREPARE_ !== undefined) process.exit(0);

if (!existsSync('node_modules/esbuild')) npm(['ci', '--ignore-scripts', '--include=dev', '--include=optional']);
npm(['run', '--silent', 'build']);
if (isTemporaryClone) repairGlobalInstall();
