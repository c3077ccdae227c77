// Reads /metrics, and what of it changed between two looks.

const LINE = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)/;
const LABEL = /(\w+)="((?:[^"\\]|\\.)*)"/g;

const unescape = (text) => text.replace(/\\(.)/g, (_, char) => char === 'n' ? '\n' : char);

const number = (text) => text === '+Inf' ? Infinity : text === '-Inf' ? -Infinity : Number(text);

// A sample: when it was taken, in seconds, and the values of each name as
// [{labels, value}].
export function parse(text, at) {
  const values = new Map();
  for (const line of text.split('\n')) {
    const found = line.startsWith('#') ? null : LINE.exec(line);
    if (!found) continue;
    const [, name, inside, value] = found;
    const labels = {};
    for (const [, label, said] of (inside || '').matchAll(LABEL)) {
      labels[label] = unescape(said);
    }
    if (!values.has(name)) values.set(name, []);
    values.get(name).push({labels, value: number(value)});
  }
  return {at, values};
}

const all = () => true;

// The sum of those whose labels `match`; null if there is none.
export function sum(sample, name, match = all) {
  const found = (sample.values.get(name) || []).filter(({labels}) => match(labels));
  return found.length ? found.reduce((total, {value}) => total + value, 0) : null;
}

// How fast a counter grows, per second. One that fell began anew.
export function rate(before, now, name, match) {
  const last = sum(now, name, match);
  if (last === null) return null;
  const first = sum(before, name, match) ?? 0;
  return (last >= first ? last - first : last) / (now.at - before.at);
}

function buckets(sample, name, match) {
  const counts = new Map();
  for (const {labels, value} of sample.values.get(name + '_bucket') || []) {
    if (!match(labels)) continue;
    const bound = number(labels.le);
    counts.set(bound, (counts.get(bound) || 0) + value);
  }
  return counts;
}

// Of what a histogram has counted between the two, the value that a part `q` of
// it is not above, as Prometheus' histogram_quantile has it; null if nothing was
// counted.
export function quantile(before, now, q, name, match = all) {
  const first = buckets(before, name, match);
  const last = [...buckets(now, name, match)].sort(([a], [b]) => a - b);
  const began = last.some(([bound, total]) => total < (first.get(bound) || 0));
  const grown = last.map(
      ([bound, total]) => [bound, began ? total : total - (first.get(bound) || 0)]);
  const counted = grown.at(-1)?.[1] ?? 0;
  if (counted === 0) return null;
  const rank = q * counted;
  const at = grown.findIndex(([, total]) => total >= rank);
  const [lower, below] = at === 0 ? [0, 0] : grown[at - 1];
  const [upper, total] = grown[at];
  if (upper === Infinity) return lower;
  return lower + (upper - lower) * (rank - below) / (total - below);
}
