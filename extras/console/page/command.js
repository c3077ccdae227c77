// The command that reverts a change. The page only shows it.

import {button, h} from './dom.js';

// Escapes all unusual bytes, so that a shell interprets none of them, and the
// page hides none.
function shellWord(bytes) {
  const escape = (char) => '\\x' + char.charCodeAt(0).toString(16).padStart(2, '0');
  const escaped = bytes.replace(/[^\w/.:,+@-]/g, escape);
  return escaped === bytes ? bytes : `$'${escaped}'`;
}

// By its name, an object comes back with what belonged to it.
function selectionOf(key, {object, namespace, root}) {
  if (!object) return `--exact ${shellWord(key)}`;
  const scope = namespace ? `--namespace ${shellWord(atob(namespace))}` : '--kubernetes';
  const prefix = atob(root) === '/registry/' ? '' : ` --etcd-prefix ${shellWord(atob(root))}`;
  return `${scope} ${shellWord(atob(object))}${prefix}`;
}

// [the command, what it does]
function commandOf(key, {undo, revision, ...names}) {
  if (undo === 'revert') return [`stratactl revert ${revision}`, 'Reverts all keys of this revision.'];
  // No argument of a program can contain a NUL.
  if (undo !== 'before_deletion' || key.includes('\0')) return [];
  return [`stratactl undo ${selectionOf(key, names)} --before-deletion`,
          'Restores the object as it was before its last deletion began.'];
}

export function showCommand(key, change) {
  // A revert skips a value whose deadline has passed.
  const [command, effect] = change.expired ? [] : commandOf(key, change);
  if (!command) return '';
  // Browsers have a clipboard only for pages over TLS or from this machine.
  const copy = navigator.clipboard && button('Copy', async () => {
    copy.textContent = await navigator.clipboard.writeText(command).then(() => 'Copied', () => 'Cannot copy');
  });
  return h('p', {class: 'command'}, h('code', {}, command), copy, h('small', {}, effect));
}
