import type { ReactNode } from 'react';
import type { Result } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { Command } from '../components/command.tsx';
import { Badge, Lines, Notice, type Tone } from '../components/feedback.tsx';
import { Card } from '../components/layout.tsx';
import { count } from '../format.ts';

const VERDICTS: Readonly<Record<string, readonly [Tone, string]>> = {
  refused: ['success', 'Refused'],
  indirect: ['info', 'Reported gone by the nodes'],
  rewritten: ['warning', 'Unchanged: rotate it in the KMS'],
  accepted: ['danger', 'Still accepted'],
  'not verified': ['warning', 'Not tried everywhere'],
};

/** A badge that shows what happened to the old value of one secret in the operation. */
export function Verdict({ result, target }: { result: Result; target: string }): ReactNode {
  const { result: verdict = '', how } = result.secrets.find((each) => each.target === target) ?? {};
  const [tone, text] = VERDICTS[verdict] ?? ['neutral', 'Not rotated'];
  return (
    <span title={how && `Checked: ${how}`}>
      <Badge tone={tone}>{text}</Badge>
    </span>
  );
}

export function Outcome({ result, isAfterLeak }: { result: Result; isAfterLeak: boolean }): ReactNode {
  const { secrets, gaps } = result;
  const rotated = secrets.filter(({ result }) => result !== 'not rotated' && result !== 'rewritten');
  const open = rotated.filter(({ result }) => result === 'not verified').length;
  const accepted = rotated.filter(({ result }) => result === 'accepted').length;
  const left = isAfterLeak ? secrets.length - rotated.length : 0;
  const tone = open > 0 || left > 0 ? 'warning' : 'success';
  return (
    <Notice tone={accepted > 0 ? 'danger' : tone} title={`Replaced ${rotated.length} of ${secrets.length} secrets`}>
      {accepted > 0 && <p>A node that was left out still accepts {count(accepted, 'old value')}.</p>}
      {open > 0 && <p>{count(open, 'old value')} could not be tried everywhere.</p>}
      {left > 0 && <p>This rotation left out {count(left, 'secret')}. Replace any that leaked too.</p>}
      {gaps.length > 0 && <Lines lines={gaps} />}
    </Notice>
  );
}

export function NextSteps({ result: { nextSteps, leftToUser } }: { result: Result }): ReactNode {
  return (
    <Card title="Next steps">
      <div className="padded">
        <ul className="lines">
          {nextSteps.map(({ text, command }) => (
            <li key={text}>
              {text}
              {command !== '' && <Command line={`ichor ${command}`} />}
            </li>
          ))}
        </ul>
        {leftToUser.length > 0 && (
          <>
            <h3>Only you can change</h3>
            <Lines lines={leftToUser} />
          </>
        )}
      </div>
    </Card>
  );
}
