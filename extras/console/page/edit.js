// Changes of keys, where the server lets the console make them. Each holds only
// if the key is still as it was shown.

import * as api from './api.js';
import {fromBase64, fromText, parse, printable, toBase64, toText} from './bytes.js';
import {button, h, note} from './dom.js';

const MOVED = 'The key has changed since it was loaded. Refresh and try again.';

// Does `success` if the key was last changed at `revision` (0: does not exist).
async function change(key, revision, success) {
  const answer = await api.post('v3/kv/txn', {
    compare: [{key, target: 'MOD', result: 'EQUAL', mod_revision: revision}],
    success: [success],
  });
  if (!answer.succeeded) throw new api.ApiError(MOVED, 409);
}

// What is common to all: `work` is done when its button is pressed, then `done`.
class Change {
  constructor(label, work, done, ...content) {
    this.trouble = h('div', {});
    const press = async () => {
      try {
        await work();
      } catch (error) {
        this.trouble.replaceChildren(note('error', error.message));
        return;
      }
      done();
    };
    this.element = h('div', {class: 'object'}, ...content, this.trouble,
                     h('p', {class: 'bar'}, button(label, press, {class: 'primary'}),
                       button('Cancel', () => this.cancel())));
  }

  cancel() {
    this.element.remove();
  }
}

export class Edit extends Change {
  constructor(kv, done, cancel) {
    const before = fromBase64(kv.value);
    const isText = toText(before) !== null && !before.includes('\r');
    const area = h('textarea', {'aria-label': 'Value', spellcheck: 'false'});
    area.value = isText ? toText(before) : printable(before, Infinity);
    super('Save', () => {
      const value = isText ? fromText(area.value) : parse(area.value);
      // ignore_lease keeps the key's lease and its deadline.
      return change(kv.key, kv.mod_revision,
                    {request_put: {key: kv.key, value: toBase64(value), ignore_lease: true}});
    }, done, area, isText ? '' : h('p', {class: 'hint'}, 'Write non-text bytes as \\x00.'));
    this.cancel = cancel;
  }
}

export class DeleteKey extends Change {
  constructor(kv, done) {
    super('Delete key', () => change(kv.key, kv.mod_revision, {request_delete_range: {key: kv.key}}),
          done, h('p', {}, 'Delete this key? Its history is kept until it is compacted, or as a rule says.'));
  }
}

export class NewKey extends Change {
  // `open` is called with the key.
  constructor(prefix, open) {
    const name = h('input', {type: 'text', spellcheck: 'false', autocapitalize: 'off'});
    name.value = printable(prefix, Infinity);
    const area = h('textarea', {'aria-label': 'Value', spellcheck: 'false'});
    const key = () => parse(name.value);
    super('Create', async () => {
      if (!key()) throw new api.ApiError('Enter a key name.', 400);
      const bytes = toBase64(key());
      try {
        await change(bytes, '0', {request_put: {key: bytes, value: toBase64(fromText(area.value))}});
      } catch (error) {
        throw error.status === 409 ? new api.ApiError('This key already exists.', 409) : error;
      }
    }, () => open(key()), h('label', {}, 'Key', name), h('p', {class: 'hint'}, 'Value'), area);
  }
}
