// Keys and values are bytes, and need not be text. Here they are strings with
// one character, of code 0 to 255, for each byte: these compare as keys do.

export const fromBase64 = (text) => atob(text || '');
export const toBase64 = (bytes) => btoa(bytes);

export function toArray(bytes) {
  return Uint8Array.from(bytes, (char) => char.charCodeAt(0));
}

export function fromArray(array) {
  let bytes = '';
  for (let at = 0; at < array.length; at += 8192) {
    bytes += String.fromCharCode(...array.subarray(at, at + 8192));
  }
  return bytes;
}

const DECODER = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true});

// Decodes the bytes as UTF-8; null if they are invalid.
export function toText(bytes) {
  try {
    return DECODER.decode(toArray(bytes));
  } catch {
    return null;
  }
}

export const fromText = (text) => fromArray(new TextEncoder().encode(text));

// What has no shape of its own, or changes that of its neighbours: control
// characters, marks of direction, what is no character.
const INVISIBLE = /[\p{C}\p{Zl}\p{Zp}\u00ad\u034f\u115f\u1160\u3164\uffa0]/u;

const byteEscape = (byte) => '\\x' + byte.toString(16).padStart(2, '0');
const SHORT = {'\n': '\\n', '\t': '\\t', '\r': '\\r', '\\': '\\\\'};

// How many bytes a character takes that begins with this one.
function widthOf(byte) {
  return byte < 0x80 ? 1 : byte < 0xc0 ? 0 : byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4;
}

function* characters(bytes) {
  for (let at = 0; at < bytes.length;) {
    const first = bytes.charCodeAt(at);
    const width = widthOf(first);
    const char = width === 1 ? bytes[at] : width > 1 ? toText(bytes.slice(at, at + width)) : null;
    if (char === null || char.length === 0 || [...char].length > 1) {
      yield [byteEscape(first), true];
      ++at;
      continue;
    }
    const code = char.codePointAt(0);
    if (SHORT[char]) {
      yield [SHORT[char], true];
    } else if (INVISIBLE.test(char)) {
      yield [code < 0x80 ? byteEscape(code) : `\\u{${code.toString(16)}}`, true];
    } else {
      yield [char, false];
    }
    at += width;
  }
}

// [text, escaped] runs in which the bytes can be seen; what is longer than `max`
// bytes is cut.
export function runs(bytes, max = 2000) {
  const found = [];
  for (const [text, escaped] of characters(bytes.slice(0, max))) {
    const last = found.at(-1);
    if (last && last[1] === escaped) {
      last[0] += text;
    } else {
      found.push([text, escaped]);
    }
  }
  if (bytes.length > max) {
    found.push([`… ${(bytes.length - max).toLocaleString('en')} more bytes`, true]);
  }
  return found;
}

// The same as one string, which parse() reads.
export const printable = (bytes, max) => runs(bytes, max).map(([text]) => text).join('');

// Parses user input: text, with the escapes of printable().
export function parse(typed) {
  const escape = /\\(?:x([0-9a-f]{2})|u\{([0-9a-f]{1,6})\}|([ntr\\]))/giy;
  const plain = {n: '\n', t: '\t', r: '\r', '\\': '\\'};
  let bytes = '';
  for (let at = 0; at < typed.length;) {
    escape.lastIndex = at;
    const found = escape.exec(typed);
    if (found) {
      const [all, byte, code, letter] = found;
      bytes += byte ? String.fromCharCode(parseInt(byte, 16)) :
          code ? fromText(String.fromCodePoint(Math.min(parseInt(code, 16), 0x10ffff))) :
          plain[letter];
      at += all.length;
    } else {
      const char = String.fromCodePoint(typed.codePointAt(at));
      bytes += fromText(char);
      at += char.length;
    }
  }
  return bytes;
}

// For the address of the page, and back.
export function toAddress(bytes) {
  return bytes.replace(/[^\w\-.~/:@]/g,
                       (char) => '%' + char.charCodeAt(0).toString(16).padStart(2, '0'));
}
export function fromAddress(text) {
  const bytes = fromText(text);
  return bytes.replace(/%([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
}
