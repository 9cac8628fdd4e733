import { NotDone, type Step } from '../model.ts';
import { checkWhole } from '../rotate.ts';

/** The cleanup step, which removes what `ichor cluster verify` wrote to the cluster. */
export const after: Step = {
  id: 'after',
  title: 'Delete the test ConfigMap',
  needs: ['before'],
  async run(context, checks) {
    const { memory, readings } = context;
    const name = memory.configMap;
    // Without a name, the request would delete every ConfigMap of the namespace.
    if (name === undefined) throw new NotDone('no test ConfigMap was written');
    await readings.deleteConfigMap(name);
    checks.that('the ConfigMap is gone', (await readings.readConfigMap(name)) === undefined, `default/${name}`);
    await checkWhole(context, checks);
  },
};
