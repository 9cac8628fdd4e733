import { type ReactNode, useCallback, useState } from 'react';
import { Button } from 'react-aria-components';
import type { HistoryEntry } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { Card } from '../components/layout.tsx';
import { Paged } from '../components/paged.tsx';
import { dateTime, localized, reasonTitle, timeOfDay, words } from '../format.ts';

export function History({ entries, isFull }: { entries: readonly HistoryEntry[]; isFull: boolean }): ReactNode {
  return (
    <Card title="History">
      {entries.length === 0 && <p className="padded muted">No events yet.</p>}
      <Paged items={entries.toReversed()} size={12} label="events">
        {(page) => (
          <ol className="history">
            {page.map((entry, index) => (
              <Entry
                key={`${entry.time?.seconds} ${entry.time?.nanos} ${entry.stage} ${entry.message}`}
                entry={entry}
                showsStage={entry.stage !== page[index - 1]?.stage}
              />
            ))}
          </ol>
        )}
      </Paged>
      {isFull && <p className="card-foot muted">Only the first event of each stage and the latest events are kept.</p>}
    </Card>
  );
}

/** A heading and two lines of the message, until it is opened. */
function Entry({
  entry: { time, stage, reason, message },
  showsStage,
}: {
  entry: HistoryEntry;
  showsStage: boolean;
}): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const [isLong, setLong] = useState(false);
  const measure = useCallback((text: HTMLParagraphElement) => {
    // Once shown, the button stays, so that it keeps the focus.
    const observer = new ResizeObserver(() => setLong((was) => was || text.scrollHeight > text.clientHeight));
    observer.observe(text);
    return () => observer.disconnect();
  }, []);
  return (
    <li>
      {showsStage && <h3 className="muted">{words(stage)}</h3>}
      <div>
        <strong>{reasonTitle(reason)}</strong>
        {isLong && (
          <Button className="link" aria-expanded={isOpen} onPress={() => setOpen(!isOpen)}>
            {isOpen ? 'Less' : 'More'}
          </Button>
        )}
        <span className="muted" title={dateTime(time)}>
          {timeOfDay(time)}
        </span>
      </div>
      <p ref={measure} className={isOpen ? 'muted' : 'muted clamped'}>
        {localized(message)}
      </p>
    </li>
  );
}
