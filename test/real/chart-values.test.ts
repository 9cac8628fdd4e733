import { cp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { ROOT } from '../architecture/sources.ts';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { output } from '../support/run.ts';

const CHART = join(ROOT, 'charts/ichor');
const SELECTOR = { 'app.kubernetes.io/name': 'ichor', 'app.kubernetes.io/instance': 'platform' };
const EVERYTHING = {
  image: { repository: 'example.com/ichor' },
  ui: { enabled: true, tlsSecret: 'tls' },
  networkPolicy: { enabled: true },
  serviceMonitor: { enabled: true },
  prometheusRule: { enabled: true },
  grafanaDashboard: { enabled: true },
};

function template(values: object, chart = CHART, ...flags: string[]): Promise<string> {
  return output('helm', ['template', 'platform', chart, '--values', '-', ...flags], { input: JSON.stringify(values) });
}

async function render(values: object) {
  const documents = parseAllDocuments(await template({ ...EVERYTHING, ...values }));
  expect(documents.flatMap(({ errors }) => errors)).toEqual([]);
  const objects = documents.map((each) => each.toJS());
  const get = (kind: string) => objects.find((each) => each.kind === kind);
  return { objects, get, pod: get('Deployment').spec.template };
}

describeReal("the chart's conventional values", { programs: ['helm'] }, () => {
  it('put common labels and annotations on every object and pod, and leave the selector alone', async () => {
    const { objects, get, pod } = await render({
      global: { commonLabels: { site: 7, team: 'global' } },
      commonLabels: { team: 'true', 'app.kubernetes.io/name': 'other' },
      commonAnnotations: { note: 'a: b\n{{ c }}' },
      podLabels: { 'app.kubernetes.io/instance': 'other' },
    });

    for (const { metadata } of [...objects, pod]) {
      expect(metadata.labels).toMatchObject({ ...SELECTOR, site: '7', team: 'true' });
      expect(metadata.annotations).toEqual({ note: 'a: b\n{{ c }}' });
    }
    expect(get('Deployment').spec.selector.matchLabels).toEqual(SELECTOR);
  });

  it("let an object's own labels and annotations override the common ones, on that object only", async () => {
    const own = (by: string) => ({ enabled: true, labels: { by }, annotations: { by } });
    const { objects, pod } = await render({
      commonLabels: { by: 'common' },
      commonAnnotations: { by: 'common' },
      deploymentAnnotations: { by: 'Deployment' },
      podLabels: { by: 'Pod' },
      podAnnotations: { by: 'Pod' },
      serviceLabels: { by: 'Service' },
      serviceAnnotations: { by: 'Service' },
      serviceAccount: { labels: { by: 'ServiceAccount' }, annotations: { by: 'ServiceAccount' } },
      serviceMonitor: own('ServiceMonitor'),
      prometheusRule: own('PrometheusRule'),
      grafanaDashboard: own('ConfigMap'),
    });

    const withOwn = ['Pod', 'Service', 'ServiceAccount', 'ServiceMonitor', 'PrometheusRule', 'ConfigMap'];
    for (const { kind = 'Pod', metadata } of [...objects, pod]) {
      expect(metadata.labels.by).toBe(withOwn.includes(kind) ? kind : 'common');
      expect(metadata.annotations.by).toBe([...withOwn, 'Deployment'].includes(kind) ? kind : 'common');
    }
  });

  it("spread the controller's own pods, unless a constraint selects others", async () => {
    const zone = { maxSkew: 1, topologyKey: 'zone', whenUnsatisfiable: 'ScheduleAnyway' };
    const rack = { ...zone, topologyKey: 'rack', labelSelector: { matchLabels: { team: 'a' } } };

    const { pod } = await render({ topologySpreadConstraints: [zone, rack] });

    expect(pod.spec.topologySpreadConstraints).toEqual([{ ...zone, labelSelector: { matchLabels: SELECTOR } }, rack]);
  });

  it('write a standard label once if a discovery label replaces it', async () => {
    const labels = { 'app.kubernetes.io/instance': 'monitoring', 'app.kubernetes.io/managed-by': 'true' };
    const found = { enabled: true, labels };

    const { get, pod } = await render({ serviceMonitor: found, prometheusRule: found, grafanaDashboard: found });

    for (const kind of ['ServiceMonitor', 'PrometheusRule', 'ConfigMap']) {
      expect(get(kind).metadata.labels).toMatchObject({ ...SELECTOR, ...labels });
    }
    expect(get('ServiceMonitor').spec.selector.matchLabels).toEqual(SELECTOR);
    expect(pod.metadata.labels).toMatchObject(SELECTOR);
  });

  it('rename every object, and every reference to one, with fullnameOverride', async () => {
    const text = await template({ ...EVERYTHING, fullnameOverride: 'keys' });

    expect(text).toContain('system:serviceaccount:default:keys');
    expect(text.replaceAll(/app.kubernetes.io\/instance: "?platform/g, '')).not.toContain('platform');
  });

  it('give the alerts no link unless the troubleshooting page has a URL', async () => {
    expect(await template(EVERYTHING)).not.toContain('runbook_url');
  });

  it('let a parent chart turn the chart on and off', async () => {
    await using parent = await folderOf({});
    const dependencies = [{ name: 'ichor', version: '*', condition: 'ichor.enabled' }];
    const chart = { apiVersion: 'v2', name: 'platform', version: '1.0.0', dependencies };
    await writeFile(join(parent.path, 'Chart.yaml'), JSON.stringify(chart));
    await cp(CHART, join(parent.path, 'charts/ichor'), { recursive: true });

    expect(await template({ ichor: { ...EVERYTHING, enabled: true } }, parent.path)).toContain('kind: Deployment');
    expect(await template({ ichor: { enabled: false } }, parent.path, '--include-crds')).not.toContain('kind:');
  });
});
