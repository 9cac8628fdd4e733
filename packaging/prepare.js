// Builds dist/ for `npm ci`, `npm pack` and an install from a git URL.
// This is JavaScript because it runs on the host's Node.js, which may not read TypeScript.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs';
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

const isTemporaryClone = basename(process.cwd()).startsWith('git-clone');
// For a git URL npm runs this script twice: after installing in its clone, with this variable set, and before packing.
if (isTemporaryClone && process.env._PACOTE_NO_PREPARE_ !== undefined) process.exit(0);

// `npm install --global GIT_URL` passes --global on to the install in its clone. That replaces the package's directory
// with a link to the clone, which npm later deletes. The link must go first, because npm still unpacks through it.
// Node.js must not be unpacked there meanwhile, or npm warns about each of its files. npm finishes a package with
// `bundleDependencies` before its dependencies, so package.json lists one. It is a dev dependency, which is never packed.
const installed = join(process.env.npm_config_global_prefix ?? '', 'lib/node_modules/ichor');
const isLinked = isTemporaryClone && existsSync(installed) && realpathSync(installed) === realpathSync('.');
if (isLinked) {
  unlinkSync(installed);
  mkdirSync(installed);
}

if (!existsSync('node_modules/esbuild')) npm(['ci', '--ignore-scripts', '--include=dev', '--include=optional']);
npm(['run', '--silent', 'build']);
