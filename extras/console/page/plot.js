// Draws one chart: lines over time, with a scale, and the newest values as text.

import {h, svg} from './dom.js';
import {clock, size} from './format.js';

const HEIGHT = 132;
const LEFT = 58;
const BOTTOM = 18;
const TOP = 8;
const SHORTEST_MS = 60_000;  // of the time axis

// A round number that is not below `value`.
function roundUp(value, steps) {
  const power = 10 ** Math.floor(Math.log10(value));
  return steps.find((step) => step * power >= value * 0.999999) * power;
}

const niceTop = (most) => most > 0 ? roundUp(most, [1, 2, 3, 4, 5, 6, 8, 10]) : 1;

// Sizes are round in powers of two.
function sizeTop(most) {
  if (most <= 0) return 1024;
  const unit = 1024 ** Math.max(0, Math.floor(Math.log2(Math.max(most, 1)) / 10));
  return niceTop(most / unit) * unit;
}

export class Plot {
  constructor(chart) {
    this.chart = chart;
    this.values = chart.series.map(() => h('data', {value: ''}, '–'));
    this.drawing = svg('svg', {height: HEIGHT, 'aria-hidden': 'true'});
    this.at = h('span', {class: 'at'});
    this.element = h('figure', {class: 'plot', 'data-chart': chart.id, 'aria-label': chart.title},
        h('figcaption', {}, h('h3', {}, chart.title), this.at,
          h('ul', {class: 'legend'}, chart.series.map(([name], i) =>
            h('li', {class: `line${i}`}, name, ' ', this.values[i])))),
        this.drawing);
    this.drawing.addEventListener('pointermove', (event) => this.point(event.offsetX));
    this.drawing.addEventListener('pointerleave', () => this.point(null));
    this.pointed = null;
    this.points = [];
  }

  // `points`: see samples.js.
  show(points) {
    this.points = points;
    this.draw();
  }

  // Shows the values of the time that is pointed at, or the newest.
  point(x) {
    this.pointed = x;
    this.draw();
  }

  draw() {
    const width = this.drawing.clientWidth;
    if (width === 0) return;
    const {points} = this;
    const series = this.chart.series.map(([, name]) => points.map((point) => point[name] ?? null));
    const last = points.at(-1)?.time ?? Date.now();
    const first = Math.min(points[0]?.time ?? last, last - SHORTEST_MS);
    const most = Math.max(0, ...series.flat().filter((value) => value !== null));
    const top = this.chart.top || (this.chart.format === size ? sizeTop(most) : niceTop(most));
    const scale = {
      x: (time) => LEFT + (width - LEFT - 4) * (time - first) / (last - first),
      y: (value) => TOP + (HEIGHT - TOP - BOTTOM) * (1 - value / top),
    };
    const chosen = this.pointed === null ? points.at(-1) : this.nearest(scale);
    this.drawing.replaceChildren(
        ...this.grid(scale, top, width, first, last),
        ...series.map((values, i) => svg('path', {
          class: `line${i}`, d: this.path(values, scale)})),
        ...(this.pointed === null || !chosen ? [] : [this.cursor(scale, chosen)]),
        ...(series.flat().some((value) => value !== null) ? [] : [svg('text', {
          x: (LEFT + width) / 2, y: HEIGHT / 2 - 12, 'text-anchor': 'middle'}, 'no data')]));
    this.tell(chosen);
  }

  nearest({x}) {
    const away = ({time}) => Math.abs(x(time) - this.pointed);
    return this.points.reduce((best, each) => away(each) < away(best) ? each : best, this.points[0]);
  }

  tell(chosen) {
    this.at.textContent = this.pointed === null || !chosen ? '' : clock(new Date(chosen.time));
    this.chart.series.forEach(([, name], i) => {
      const value = chosen?.[name] ?? null;
      this.values[i].value = value ?? '';
      this.values[i].textContent = value === null ? '–' : this.chart.format(value);
    });
  }

  grid({x, y}, top, width, first, last) {
    const lines = [0, 0.5, 1].flatMap((part) => [
      svg('line', {class: 'grid', x1: LEFT, x2: width - 4, y1: y(part * top), y2: y(part * top)}),
      svg('text', {x: LEFT - 6, y: y(part * top) + 4, 'text-anchor': 'end'},
          part === 0 ? '0' : this.chart.format(part * top).replace(/\.0+(?= |$)/, '')),
    ]);
    const times = [first, (first + last) / 2, last].map((time, i) => svg('text', {
      x: x(time), y: HEIGHT - 4, 'text-anchor': ['start', 'middle', 'end'][i],
    }, clock(new Date(time))));
    return [...lines, ...times];
  }

  // An unknown value or a restart leaves a gap; a value between two gaps is a dot.
  path(values, {x, y}) {
    let d = '';
    values.forEach((value, i) => {
      if (value === null) return;
      const at = `${x(this.points[i].time).toFixed(1)} ${y(value).toFixed(1)}`;
      d += i > 0 && values[i - 1] !== null && !this.points[i].restarted ? `L${at}` : `M${at}h0.01`;
    });
    return d;
  }

  cursor({x}, chosen) {
    const at = x(chosen.time);
    return svg('line', {class: 'cursor', x1: at, x2: at, y1: TOP, y2: HEIGHT - BOTTOM});
  }
}
