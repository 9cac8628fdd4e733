// The public API of this package.
export { editYaml, indentOf, type YamlEdit } from './edit.ts';
export { decodeLossy, decodeText, encodeText, encodingOf, type TextEncoding, withoutBom } from './encoding.ts';
export {
  type EncryptedFile,
  encryptedProblem,
  looksLikeSops,
  recogniseEncrypted,
  refuseEncrypted,
} from './encrypted.ts';
export { mapYamlError, YamlError } from './error.ts';
export { overLimit, YAML_LIMITS } from './limits.ts';
export { lineAt, parseDocuments, parseOneDocument, parseYaml, plainValue, type YamlSchema } from './parse.ts';
export { fieldAt, isMapping, listAt, type Mapping, stringAt } from './values.ts';
