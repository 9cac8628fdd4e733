import type { OperationResource } from '../../../api/v1alpha1/resources/index.ts';
import { commandLine } from '../../store/command-line.ts';
import type { ManagementOptions } from '../../store/kubernetes/index.ts';
import { CliError, explainError } from '../cli-error.ts';

/** A TalosOperation that never started and that no store can open: its cluster is missing, or its spec is invalid. */
export class UnusableOperationError extends CliError {
  readonly operation: OperationResource;
  /** The connection through which it was found. */
  readonly source: ManagementOptions;

  constructor(operation: OperationResource, source: ManagementOptions, cause: unknown) {
    const { exit, message, advice } = explainError(cause);
    const { name, namespace } = operation.metadata;
    const { kubeconfig, context } = source;
    const selection = [...(kubeconfig ? ['--kubeconfig', kubeconfig] : []), ...(context ? ['--context', context] : [])];
    const abort = `To delete the operation, run: ${commandLine(['operation', 'abort', name, '-n', namespace], selection)}`;
    super(exit, `operation ${name} cannot start: ${message}`, [advice ?? [], abort].flat().join('\n'), cause);
    this.operation = operation;
    this.source = source;
  }
}
