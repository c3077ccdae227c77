// Objects of Kubernetes, as its API server stores them: "k8s\0" and a message
// runtime.Unknown (1: type {1: apiVersion, 2: kind}, 2: the object), or JSON.

import {toText} from './bytes.js';
import {describe, field, fields} from './protobuf.js';

const MAGIC = 'k8s\0';

const text = (value) => typeof value === 'string' ? toText(value) ?? '' : '';

// The object's place is [apiVersion, kind, namespace, name, uid, created]; null
// if the value is none.
export function identify(value) {
  return value.startsWith(MAGIC) ? fromMessage(value.slice(MAGIC.length)) : fromJson(value);
}

function fromMessage(unknown) {
  if (!fields(unknown)) return null;
  const object = field(unknown, 2);
  const meta = (...path) => field(object, 1, ...path);
  const seconds = meta(8, 1);
  return {
    apiVersion: text(field(unknown, 1, 1)),
    kind: text(field(unknown, 1, 2)),
    namespace: text(meta(3)),
    name: text(meta(1)),
    uid: text(meta(5)),
    created: seconds ? new Date(Number(seconds) * 1000).toISOString().replace('.000Z', 'Z') : '',
  };
}

function fromJson(value) {
  if (value[0] !== '{') return null;
  try {
    const {apiVersion, kind, metadata} = JSON.parse(toText(value));
    if (typeof apiVersion !== 'string' || typeof kind !== 'string' || !metadata) return null;
    const {namespace = '', name = '', uid = '', creationTimestamp = ''} = metadata;
    return {apiVersion, kind, namespace, name, uid, created: creationTimestamp};
  } catch {
    return null;
  }
}

// The fields of the object, by number; null if the value has no message.
export function layOut(value) {
  if (!value.startsWith(MAGIC)) return null;
  const unknown = value.slice(MAGIC.length);
  if (!fields(unknown)) return null;
  const object = field(unknown, 2);
  return typeof object === 'string' && fields(object) ? describe(object) : describe(unknown);
}
