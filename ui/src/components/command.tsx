import { Fragment, type ReactNode, useState } from 'react';
import { Button } from 'react-aria-components';
import type { Remedy } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { localized } from '../format.ts';
import { passagesOf } from '../mentioned-commands.ts';
import { Icon } from './icon.tsx';

/** A name or a command that wraps after its punctuation, and not inside a word. */
export function Breakable({ text }: { text: string }): ReactNode {
  return [...text.matchAll(/[^./,:=@_]+[./,:=@_]*|[./,:=@_]+/g)].map((part) => (
    <Fragment key={part.index}>
      {part[0]}
      <wbr />
    </Fragment>
  ));
}

/** A command line with a button that copies it. Without clipboard access, a click on the text selects all of it. */
export function Command({ line }: { line: string }): ReactNode {
  const [result, setResult] = useState<'Copied' | 'Not copied'>();
  async function copy(): Promise<void> {
    try {
      await navigator.clipboard.writeText(line);
      setResult('Copied');
    } catch {
      setResult('Not copied');
    }
  }
  return (
    <div className="command">
      <code>
        {[...line.matchAll(/(-\S*)|\S+|\s+/g)].map(({ 0: text, 1: flag, index }) =>
          flag === undefined ? (
            <Breakable key={index} text={text} />
          ) : (
            <span key={index} className="flag">
              {flag}
            </span>
          ),
        )}
      </code>
      <Button className="button" onPress={() => void copy()} onBlur={() => setResult(undefined)}>
        <Icon name={result === 'Copied' ? 'check' : 'copy'} />
        {result ?? 'Copy'}
      </Button>
    </div>
  );
}

/** Advice, with a box to copy each command that it mentions. */
export function Instructions({ text }: { text: string }): ReactNode {
  return passagesOf(text).map((passage) => (
    <Fragment key={passage.text}>
      <p>{localized(passage.text)}</p>
      {passage.commands.map((line) => (
        <Command key={line} line={line} />
      ))}
    </Fragment>
  ));
}

/** Shows alternative commands that have the same effect, separated by "or". */
export function Commands({ lines }: { lines: readonly string[] }): ReactNode {
  return lines.map((line, index) => (
    <Fragment key={line}>
      {index > 0 && <p className="muted">or</p>}
      <Command line={line} />
    </Fragment>
  ));
}

/** Lists alternative remedies, best first. If a remedy shows two commands, either one is enough. */
export function Remedies({ remedies }: { remedies: readonly Remedy[] }): ReactNode {
  const hasSeveral = remedies.length > 1;
  return (
    <>
      {hasSeveral && <p className="choice">Do one of these:</p>}
      <ol className={hasSeveral ? 'remedies numbered' : 'remedies'}>
        {remedies.map(({ description, commands }) => (
          <li key={description}>
            <Instructions text={description} />
            <Commands lines={commands} />
          </li>
        ))}
      </ol>
    </>
  );
}
