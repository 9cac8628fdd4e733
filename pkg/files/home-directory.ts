import { homedir } from 'node:os';

/** The user's home directory. Empty if `HOME` is unset and the user ID has no account, as in many containers. */
export function homeDirectory(): string {
  try {
    return homedir();
  } catch {
    return '';
  }
}
