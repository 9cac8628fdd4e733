// Lets the YAML library be loaded on demand. This wrapper is needed because a bundle cannot lazily import the named
// exports of a CommonJS package.
export { parseDocument, stringify } from 'yaml';
