// Builds dist/ for `npm ci`, `npm pack` and an install from a git URL.
// This is JavaScript because it runs on the host's Node.js, which may not read TypeScript.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';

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

if (!existsSync('node_modules/esbuild')) npm(['ci', '--ignore-scripts', '--include=dev', '--include=optional']);
npm(['run', '--silent', 'build']);
