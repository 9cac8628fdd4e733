import type { ReactNode } from 'react';
import { ProgressBar } from 'react-aria-components';
import type { HistoryEntry, Operation, RewriteProgress } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { lookOf } from '../components/feedback.tsx';
import { Icon } from '../components/icon.tsx';
import { Card } from '../components/layout.tsx';
import { Paged } from '../components/paged.tsx';
import { count, dateTime, reasonTitle, timeOfDay, words } from '../format.ts';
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
  const shown = result?.secrets.map(({ target }) => target) ?? targets;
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
    </Card>
  );
}

function Fingerprint({ value }: { value: string | undefined }): ReactNode {
  return value ? <code title={value}>{value.slice(0, 16)}</code> : '–';
}

export function History({ entries }: { entries: readonly HistoryEntry[] }): ReactNode {
  return (
    <Card title="History">
      {entries.length === 0 && <p className="padded muted">No events yet.</p>}
      <Paged items={entries.toReversed()} size={12} label="events">
        {(page) => (
          <ol className="history">
            {page.map(({ time, stage, reason, message }) => (
              <li key={`${time?.seconds} ${time?.nanos} ${stage} ${message}`}>
                <div>
                  <strong>{reasonTitle(reason)}</strong>
                  <span className="muted" title={dateTime(time)}>
                    {timeOfDay(time)}
                  </span>
                </div>
                <p className="muted">{message}</p>
              </li>
            ))}
          </ol>
        )}
      </Paged>
    </Card>
  );
}
