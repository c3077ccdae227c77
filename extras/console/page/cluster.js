// Polls the membership, and each member's status and timeline through the member
// that serves the page.

import * as api from './api.js';

const PERIOD_MS = 2000;
const TOGETHER_MS = 300;  // statuses that arrive within it are shown together

const followers = new Set();
let run = null;  // identifies the polling loop

// The response of /console/members. Each member also has `status`, or `silent`
// if it does not respond; it has neither until its first response. A silent one
// is `waiting` if its process runs, and waits to rejoin.
export let view = null;
export let failure = null;  // why `view` is out of date
// Member ID -> {count, run, events}. Outlasts the member.
export const timelines = new Map();

const reports = new Map();  // member ID -> {status, silent, waiting, asking}

// `follower` is called after each change, until the returned function is.
export function follow(follower) {
  followers.add(follower);
  return () => followers.delete(follower);
}

function publish() {
  for (const member of view?.members || []) {
    const {status, silent, waiting} = reports.get(member.id) || {};
    Object.assign(member, {status, silent, waiting});
  }
  for (const follower of followers) follower();
}

async function readTimeline(id, status) {
  const known = timelines.get(id);
  if (!status.events || (known?.run === status.run && known.count === status.events)) return;
  const {events} = await api.get(`timeline?member=${id}`);
  const now = Date.now();
  timelines.set(id, {
    run: status.run,
    count: status.events,
    events: events.map((event) => ({...event, time: now - event.age * 1000, observer: id})),
  });
}

async function readStatus(id) {
  if (!reports.has(id)) reports.set(id, {});
  const report = reports.get(id);
  if (report.asking) return;
  report.asking = true;
  try {
    report.status = await api.get(`status?member=${id}`);
    report.silent = report.waiting = false;
    await readTimeline(id, report.status).catch(() => {});  // the next round tries again
  } catch (error) {
    // Other errors say nothing about that member.
    const waiting = error.status === 409;
    if (waiting || error.status === 502) Object.assign(report, {status: undefined, silent: true, waiting});
  }
  report.asking = false;
}

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

async function poll(own) {
  const found = await api.get('members');
  found.members.sort((a, b) => !a.name - !b.name || a.name.localeCompare(b.name, 'en', {numeric: true}));
  const asked = found.members.filter((member) => !member.no_peer_port).map(({id}) => readStatus(id));
  const late = await Promise.race([Promise.all(asked).then(() => false), pause(TOGETHER_MS).then(() => true)]);
  if (run !== own) return;
  view = found;
  if (late) for (const each of asked) each.then(publish);
}

export async function start() {
  const own = run = {};
  while (run === own) {
    failure = await poll(own).then(() => null, (error) => error.isStranger ? null : error);
    publish();
    await pause(PERIOD_MS);
  }
}

export function stop() {
  run = view = failure = null;
  publish();
}

export const nameOf = (id) => view?.members.find((member) => member.id === id)?.name || id;
