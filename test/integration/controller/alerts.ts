import { parse } from 'yaml';
import { ROOT } from '../../architecture/sources.ts';
import { folderOf } from '../../support/folder.ts';
import { output, run } from '../../support/run.ts';

/** One reply of `/metrics`, and when it was taken. */
export interface Scrape {
  readonly text: string;
  readonly at: number;
}

/** The chart's alerts that ever fire if Prometheus gets these scrapes, one each minute. */
export async function alertsOf(scrapes: readonly Scrape[]): Promise<string[]> {
  const values = ['--set', 'image.repository=none,prometheusRule.enabled=true'];
  const template = ['template', 'ichor', 'charts/ichor', '-s', 'templates/prometheus-rule.yaml', ...values];
  const { spec } = parse(await output('helm', template, { cwd: ROOT }));
  const series = new Map<string, string[]>();
  for (const [minute, { text, at }] of scrapes.entries()) {
    for (const [, name = '', value = ''] of text.matchAll(/^(ichor_.*) (\S+)$/gm)) {
      // Shift the timestamp metrics, because promtool's clock starts at 0.
      const shift = /_time(stamp)?_seconds/.test(name) ? minute * 60 - at / 1_000 : 0;
      const samples = series.get(name) ?? scrapes.map(() => 'stale');
      samples[minute] = (Number(value) + shift).toFixed(0);
      series.set(name, samples);
    }
  }
  const expr = `count by (alertname) (max_over_time(ALERTS{alertstate="firing"}[${scrapes.length}m]))`;
  const test = {
    interval: '1m',
    input_series: [...series].map(([name, samples]) => ({ series: name, values: samples.join(' ') })),
    promql_expr_test: [{ expr, eval_time: `${scrapes.length - 1}m`, exp_samples: [] }],
  };
  await using folder = await folderOf({
    'rules.json': JSON.stringify(spec),
    'tests.json': JSON.stringify({ rule_files: ['rules.json'], evaluation_interval: '1m', tests: [test] }),
  });
  // The promtool test expects no alert, so its failure message lists the alerts that fired.
  const { code, stdout, stderr } = await run('promtool', ['test', 'rules', 'tests.json'], { cwd: folder.path });
  if (code !== 0 && !(stdout + stderr).includes('got: ')) throw new Error(stdout + stderr);
  return [...(stdout + stderr).matchAll(/alertname="(\w+)"/g)].map(([, name = '']) => name).sort();
}

/** The alerts that fire if nothing changes for half an hour. */
export function alertsIfUnchanged(scrape: Scrape): Promise<string[]> {
  return alertsOf(Array.from({ length: 30 }, (_, minute) => ({ ...scrape, at: scrape.at + minute * 60_000 })));
}
