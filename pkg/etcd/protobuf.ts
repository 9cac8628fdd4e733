import { BinaryReader } from '@bufbuild/protobuf/wire';

/** A bytes field of a protobuf message, empty if absent. Unlike a generated decoder, this copies nothing. */
export function bytesField(message: Buffer, number: number): Buffer {
  const reader = new BinaryReader(message);
  while (reader.pos < reader.len) {
    const [field, type] = reader.tag();
    if (field === number) {
      const { length } = reader.bytes();
      return message.subarray(reader.pos - length, reader.pos);
    }
    reader.skip(type);
  }
  return Buffer.alloc(0);
}
