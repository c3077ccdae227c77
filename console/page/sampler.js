// Looks at /metrics again and again while the page is open, and remembers what
// the charts need.

import * as api from './api.js';
import {measure} from './charts.js';
import {parse} from './metrics.js';

const PERIOD_MS = 2000;
const KEPT = 900;  // half an hour

const followers = new Set();

// The last look, whole; and of each but the first when it was, the seconds since
// the one before, and the values of the charts.
export let latest = null;
export const points = [];
export let failure = null;  // why the last look saw nothing

// `follower` is called after each look, until the returned function is.
export function follow(follower) {
  followers.add(follower);
  return () => followers.delete(follower);
}

async function look() {
  try {
    const now = parse(await api.text('metrics'), performance.now() / 1000);
    if (latest) {
      points.push({time: new Date(), seconds: now.at - latest.at, values: measure(latest, now)});
    }
    if (points.length > KEPT) points.shift();
    latest = now;
    failure = null;
  } catch (error) {
    failure = error;
  }
  for (const follower of followers) follower();
}

export async function start() {
  for (;;) {
    await look();
    // The second look soon, so that there is something to see.
    const pause = points.length === 0 ? 500 : PERIOD_MS;
    await new Promise((resolve) => setTimeout(resolve, pause));
  }
}
