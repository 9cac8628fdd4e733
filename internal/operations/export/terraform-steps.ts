import { shellQuote } from '../../../pkg/files/index.ts';

/**
 * How to load an exported bundle into a Terraform state. Lines are comments or commands, so the block is safe to paste.
 * The commands are chained: the resource leaves the state only if the export exists and the state has a backup.
 */
export function terraformSteps(exported: string, resource = 'talos_machine_secrets.this'): string[] {
  const [file, address] = [shellQuote(exported), shellQuote(resource)];
  return [
    '# Run this in the Terraform directory. For OpenTofu, use tofu in place of terraform.',
    `test -s ${file} &&`,
    '  backup=$(mktemp) && terraform state pull > "$backup" && echo "State backup: $backup" &&',
    `  terraform state rm ${address} &&`,
    `  terraform import ${address} ${file} &&`,
    '  terraform plan',
    '# Do not apply a plan that creates or replaces talos_machine_secrets or a server.',
    '# Do not apply before this import: a talos_machine resource would put the old configs back on the nodes.',
    '# If you use talos_cluster_kubeconfig, add -replace=ADDRESS for it to the next apply.',
    '# Afterwards, delete the export and the state backup. Both hold plain keys.',
  ];
}
