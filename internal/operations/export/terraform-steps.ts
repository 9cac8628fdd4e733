import { shellQuote } from '../../../pkg/files/index.ts';

/** Takes the address from a state that has exactly one such resource. Of several, only the owner knows the right one. */
const FIND_ADDRESS = [
  String.raw`  address=$(terraform state list | grep -E '(^|\.)talos_machine_secrets\.') &&`,
  '  { test "$(echo "$address" | wc -l)" -eq 1 || { echo "Set address above to one of: $address"; false; }; } &&',
];

/**
 * How to load an exported bundle into a Terraform state. Lines are comments or commands, so the block is safe to paste.
 * The commands are chained: the resource leaves the state only if the export exists and the state has a backup.
 */
export function terraformSteps(exported: string, resource: string | undefined): string[] {
  const [file, address] = [shellQuote(exported), resource === undefined ? '"$address"' : shellQuote(resource)];
  return [
    '# Run this in the Terraform directory and workspace of this cluster. For OpenTofu, use tofu in place of terraform.',
    `test -s ${file} &&`,
    ...(resource === undefined ? FIND_ADDRESS : []),
    '  backup=$(mktemp) && terraform state pull > "$backup" && echo "State backup: $backup" &&',
    `  terraform state rm ${address} &&`,
    `  terraform import ${address} ${file} &&`,
    '  terraform plan',
    '# Do not apply a plan that creates or replaces talos_machine_secrets or a server.',
    '# Do not apply before this import: a talos_machine resource would put the old configs back on the nodes.',
    '# If you use talos_cluster_kubeconfig, renew it next. Until then, a provider that reads it fails with an x509 error:',
    '#   terraform apply -target=ADDRESS -replace=ADDRESS',
    '# Afterwards, delete the export and the state backup. Both hold plain keys.',
  ];
}
