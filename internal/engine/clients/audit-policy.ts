import { isMapping, listAt, parseYaml, stringAt } from '../../../pkg/yaml/index.ts';

/** The fields of a rule that don't restrict which requests it matches. */
const SETTINGS = ['level', 'omitStages', 'omitManagedFields'];

/** Whether an audit policy may leave requests out. The first rule that matches a request decides; none means no entry. */
export function isFilteringPolicy(text: string): boolean {
  let rules: readonly unknown[];
  try {
    rules = listAt(parseYaml(text), 'rules');
  } catch {
    return true;
  }
  for (const rule of rules) {
    if (!isMapping(rule) || stringAt(rule, 'level') === 'None') return true;
    if (Object.keys(rule).every((field) => SETTINGS.includes(field) || isEmpty(rule[field]))) return false;
  }
  return true;
}

function isEmpty(value: unknown): boolean {
  return value === null || (Array.isArray(value) && value.length === 0);
}
