import { expect, it } from 'vitest';
import { BACKUP_KEYS_DOCUMENT } from '../../store/backup-keys.ts';
import { ENCRYPTION_PATCH_DOCUMENT, RECORD_DOCUMENTS } from '../../store/documents.ts';
import { isKeyDocument, isRecordFile } from '../../store/key-files.ts';
import { RETIRED_KEYS_DOCUMENT } from '../../store/retired-keys.ts';
import { isAttachmentName } from './attachments.ts';

it('protects every file with keys, and an export carries each', () => {
  const documents = [RETIRED_KEYS_DOCUMENT, BACKUP_KEYS_DOCUMENT, ENCRYPTION_PATCH_DOCUMENT];
  const records = ['rotation.yaml', ...RECORD_DOCUMENTS];
  expect([...documents.filter(isKeyDocument), ...records.filter(isRecordFile)].filter(isAttachmentName)).toEqual([
    ...documents,
    ...records,
  ]);
});
