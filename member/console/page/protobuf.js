// Protocol buffers without their descriptions: fields by number.

import {printable, toText} from './bytes.js';

const DEEPEST = 32;

function varint(bytes, at) {
  let value = 0n;
  for (let shift = 0n; at < bytes.length && shift < 70n; shift += 7n) {
    const byte = bytes.charCodeAt(at++);
    value |= BigInt(byte & 127) << shift;
    if (byte < 128) return [BigInt.asUintN(64, value), at];
  }
  return null;
}

// [number, value] of each field: a BigInt, or the bytes of what has a length or
// is of a fixed size. Null if the bytes are no message.
export function fields(bytes) {
  const found = [];
  for (let at = 0; at < bytes.length;) {
    const tag = varint(bytes, at);
    if (!tag || tag[0] < 8n) return null;
    const number = Number(tag[0] >> 3n);
    const type = Number(tag[0] & 7n);
    at = tag[1];
    if (type === 0) {
      const value = varint(bytes, at);
      if (!value) return null;
      found.push([number, value[0]]);
      at = value[1];
      continue;
    }
    let size = {1: 8, 5: 4}[type];
    if (type === 2) {
      const length = varint(bytes, at);
      if (!length) return null;
      [size, at] = [Number(length[0]), length[1]];
    }
    if (size === undefined || at + size > bytes.length) return null;
    found.push([number, bytes.slice(at, at + size)]);
    at += size;
  }
  return found;
}

// The first field of that number, or an empty one.
export function field(message, ...path) {
  return path.reduce((bytes, number) =>
    (fields(bytes) || []).find(([each]) => each === number)?.[1] ?? '', message);
}

const isText = (bytes) => {
  const text = toText(bytes);
  return text !== null && !/[^\P{C}\n\t]/u.test(text);
};

// A line for each field, with what is inside it below. What may be text or a
// message is text, if all of it can be seen.
export function describe(bytes, depth = 0) {
  const indent = '  '.repeat(depth);
  return fields(bytes).map(([number, value]) => {
    if (typeof value === 'bigint') return `${indent}${number}: ${value}\n`;
    if (isText(value)) return `${indent}${number}: ${JSON.stringify(toText(value))}\n`;
    if (depth < DEEPEST && fields(value)) {
      return `${indent}${number}: {\n${describe(value, depth + 1)}${indent}}\n`;
    }
    return `${indent}${number}: ${printable(value, 4096)}\n`;
  }).join('');
}
