// The points of one member's plots: its last hour, and then each new point.

import * as api from './api.js';

const KEPT_MS = 3_600_000;

export class Samples {
  constructor(member) {
    this.member = member;
    this.points = [];  // {time, seconds, and a value or null for each series}
    this.failure = null;
    this.next = 0;
    this.run = null;
  }

  async refresh() {
    if (this.asking) return;
    this.asking = true;
    try {
      let answer = await this.read(this.next);
      // A restarted member numbers its points from 0 again.
      if (this.next > 0 && answer.run !== this.run) answer = await this.read(0);
      this.take(answer);
      this.failure = null;
    } catch (error) {
      this.failure = error;
    }
    this.asking = false;
  }

  read(from) {
    return api.get(`plots?member=${this.member}&from=${from}`);
  }

  take({run, next, series, points}) {
    const now = Date.now();
    points.forEach((row, number) => {
      const point = Object.fromEntries(series.map((name, i) => [name, row[i]]));
      this.points.push({...point, time: now - point.age * 1000, restarted: number === 0 && run !== this.run});
    });
    this.points = this.points.filter(({time}) => time > now - KEPT_MS);
    if (next > 0) this.run = run;
    this.next = next;
  }
}
