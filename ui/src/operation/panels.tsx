import type { ReactNode } from 'react';
import { ProgressBar } from 'react-aria-components';
import type { Operation, RewriteProgress } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { lookOf } from '../components/feedback.tsx';
import { Icon } from '../components/icon.tsx';
import { Card } from '../components/layout.tsx';
import { count, words } from '../format.ts';
import { targetTitle } from '../targets.ts';
import { Verdict } from './result.tsx';

export function Stepper({ operation }: { operation: Operation }): ReactNode {
  const tones: Readonly<Record<string, string>> = { done: 'success', current: lookOf(operation.state).tone };
  return (
    <ol className="card stepper" aria-label="Stages">
      {operation.stages.map(({ name, state, pointOfNoReturn }, index) => (
        <li
          key={name}
          className={`${state} ${tones[state] ?? 'neutral'}`}
          aria-current={state === 'current' ? 'step' : undefined}
        >
          <span className="marker">
            {state === 'done' ? (
              <span role="img" aria-label="Done">
                <Icon name="check" />
              </span>
            ) : (
              index + 1
            )}
          </span>
          <strong>{words(name)}</strong>
          {name === 'AwaitingCredentials' && operation.handoffComplete && (
            <small className="muted">Hand-off complete</small>
          )}
          {pointOfNoReturn && (
            <small className="muted">
              <Icon name="lock" />
              Point of no return
            </small>
          )}
        </li>
      ))}
    </ol>
  );
}

export function Rewrite({ progress: { rewritten, total } }: { progress: RewriteProgress }): ReactNode {
  const text =
    total === 0 ? count(rewritten, 'object') : `${rewritten.toLocaleString('en')} of ${count(total, 'object')}`;
  return (
    <Card title="Rewrite" aside={<span className="muted">{text}</span>}>
      <ProgressBar
        className="padded"
        aria-label="Objects rewritten"
        value={rewritten}
        maxValue={Math.max(1, total)}
        valueLabel={text}
        isIndeterminate={total === 0}
      >
        {({ percentage = 0 }) => (
          <div className="meter">
            <div style={{ width: `${percentage}%` }} />
          </div>
        )}
      </ProgressBar>
    </Card>
  );
}

export function Replacements({ operation: { targets, replacements, result } }: { operation: Operation }): ReactNode {
  const kept = result?.secrets.filter((each) => each.result === 'not rotated').map(({ target }) => target) ?? [];
  const shown = result?.secrets.map(({ target }) => target).filter((target) => !kept.includes(target)) ?? targets;
  return (
    <Card title="Secrets">
      <table>
        <thead>
          <tr>
            <th>Target</th>
            <th className="wide">Old fingerprint</th>
            <th className={result && 'wide'}>New fingerprint</th>
            {result && <th>Old value</th>}
          </tr>
        </thead>
        <tbody>
          {shown.map((target) => {
            const found = replacements.find((each) => each.target === target);
            return (
              <tr key={target}>
                <th scope="row">{targetTitle(target)}</th>
                <td className="wide muted">
                  <Fingerprint value={found?.oldFingerprint} />
                </td>
                <td className={result && 'wide'}>
                  <Fingerprint value={found?.newFingerprint} />
                </td>
                {result && (
                  <td>
                    <Verdict result={result} target={target} />
                  </td>
                )}
              </tr>
            );
          })}
        </tbody>
      </table>
      {kept.length > 0 && (
        <details className="folded">
          <summary>{count(kept.length, 'secret')} not rotated</summary>
          <p className="card-foot muted">{kept.map(targetTitle).join(', ')}</p>
        </details>
      )}
    </Card>
  );
}

function Fingerprint({ value }: { value: string | undefined }): ReactNode {
  return value ? <code title={value}>{value.slice(0, 16)}</code> : '–';
}
