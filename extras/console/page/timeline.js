// Merges the members' timelines into one, and words their events.

import {nameOf, timelines} from './cluster.js';
import {h} from './dom.js';
import {moment} from './format.js';

// Members notice the same event within this time.
const SAME_MS = 10_000;
// These happen once to a member or in a term, however late a member notices.
const ONCE = ['leader', 'elected', 'added', 'rejoined', 'promoted', 'removed'];

// kind -> [tone, text]
const WORDS = {
  started: ['', (name, version) => `${name} started (Strata ${version})`],
  leader: ['busy', (name, term) => `${name} is the leader in term ${term}`],
  elected: ['busy', (name, term) => `${name} was elected leader in term ${term}`],
  no_leader: ['bad', (name) => `${name} lost its leader`],
  alarm: ['bad', (name, type) => `Alarm ${type} was raised for ${name}`],
  cleared: ['good', (name, type) => `Alarm ${type} was cleared for ${name}`],
  added: ['busy', (name, role) => `${name} was added as a ${role}`],
  rejoined: ['busy', (name, old) => `${name} rejoined under a new ID, replacing ${old}`],
  promoted: ['good', (name) => `${name} became a voter`],
  removed: ['busy', (name) => `${name} was removed`],
  moved: ['busy', (name) => `${name} has new peer URLs`],
  lost: ['bad', (name, _, by) => `${by} lost the connection to ${name}`],
  back: ['good', (name, _, by) => `${by} reconnected to ${name}`],
  version: ['busy', (_, version) => `The cluster version changed to ${version}`],
};

// The steps of --auto-rejoin that the membership does not show.
const STEPS = {
  damage_found: ['bad', (name) => `${name} found its data damaged; its log has the details`],
  refused: ['bad', (name) => `${name} could not be replaced yet; its log says why`],
  request_refused: ['bad', (name) => `${name} refused a request to rejoin; its log says why`],
  set_aside: ['busy', (name) => `${name} set its old files aside`],
  completed: ['good', (name) => `${name} finished rejoining`],
};

function keyOf({kind, member, detail}) {
  if (kind === 'leader' || kind === 'elected') return `term ${detail}`;
  return ONCE.includes(kind) ? `${kind} ${member}` : `${kind} ${member} ${detail}`;
}

// The newest first; each has the IDs of its `observers`.
export function mergedEvents() {
  const all = [...timelines.values()].flatMap(({events}) => events).sort((a, b) => a.time - b.time);
  const merged = [];
  const last = new Map();
  for (const event of all) {
    if (event.kind === 'step' && !STEPS[event.detail]) continue;
    const same = last.get(keyOf(event));
    const isRepeat = same && (ONCE.includes(event.kind) ||
        (event.time - same.time < SAME_MS && !same.observers.includes(event.observer)));
    if (isRepeat) {
      same.observers.push(event.observer);
      same.name ||= event.name;
    } else {
      merged.push({...event, observers: [event.observer]});
      last.set(keyOf(event), merged.at(-1));
    }
  }
  return merged.reverse();
}

export function eventList(events, limit) {
  const names = new Map(events.filter(({name}) => name).map(({member, name}) => [member, name]));
  const name = (id) => names.get(id) || nameOf(id);
  return h('ol', {class: 'timeline'}, events.slice(0, limit).map(({kind, member, detail, time, observers}) => {
    const [tone, text] = (kind === 'step' ? STEPS[detail] : WORDS[kind]) ||
        ['', (who) => `${who}: ${kind} ${detail}`];
    return h('li', {}, h('time', {}, moment(new Date(time))),
             h('span', {class: `mark ${tone}`}, text(name(member), detail, observers.map(name).sort().join(', '))));
  }));
}
