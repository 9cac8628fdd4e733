/** The oldest Node.js that runs Ichor. An older one may start and then fail in the middle of a rotation. */
const NEEDED = 26;

function unsupportedHost(): string | undefined {
  if (process.platform === 'win32')
    return 'Ichor does not run on Windows. Install it in WSL (Windows Subsystem for Linux).';
  if (Number.parseInt(process.versions.node, 10) >= NEEDED) return undefined;
  return (
    `ichor needs Node ${NEEDED}; this is ${process.versions.node} (${process.execPath})\n` +
    (process.env.ICHOR_NODE
      ? 'Set ICHOR_NODE to a newer Node.js, or unset it.'
      : 'Run the ichor command (bin/ichor in a checkout), which brings its own Node.js, or upgrade Node.js.')
  );
}

const problem = unsupportedHost();
if (problem === undefined) {
  await import('./start.ts');
} else {
  process.stderr.write(`error: ${problem}\n`);
  // Exit with the usage code. `EXIT_CODES` is not imported here, because this runtime may be unable to load it.
  process.exitCode = 2;
}
