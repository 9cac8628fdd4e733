// The anonymous clients of main.ts, in a process of their own. They connect only to the controller that it started.
import { randomUUID } from 'node:crypto';
import { connect } from 'node:http2';

const CONNECTIONS = 100;
const REQUESTS = 100;
const WAVE_MS = 15_000;
const BODY = Buffer.alloc(60_000, ' ');
const [port, ca, load, longestMs] = process.argv.slice(2);
let sent = 0;

/** Opens new connections, and leaves every request on them unfinished until the next wave. */
function wave(): void {
  for (let connection = 0; load !== 'none' && connection < CONNECTIONS; connection++) {
    const session = connect(`https://127.0.0.1:${Number(port)}`, { ca }).on('error', () => undefined);
    setTimeout(() => session.destroy(), WAVE_MS);
    for (let request = 0; request < REQUESTS; request++, sent++) {
      session
        .request({
          ':method': 'POST',
          ':path': '/ichor.v1.RotationService/GetSession',
          'content-type': 'application/json',
          ...(load === 'wrong-tokens' && { authorization: `Bearer ${randomUUID()}` }),
        })
        .on('error', () => undefined)
        .resume()
        .write(BODY);
    }
  }
  process.send?.(sent);
}

wave();
setInterval(wave, WAVE_MS);
setTimeout(() => process.exit(), Number(longestMs));
process.once('disconnect', () => process.exit());
