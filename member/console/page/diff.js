// What differs between two lists of lines.

// Beyond this many pairs of lines, everything between the first and the last
// difference counts as changed.
const MOST_PAIRS = 4_000_000;
const CONTEXT = 3;

function sameEnds(a, b, alike) {
  const shorter = Math.min(a.length, b.length);
  let first = 0;
  while (first < shorter && alike(a[first], b[first])) ++first;
  let last = 0;
  while (last < shorter - first && alike(a.at(-1 - last), b.at(-1 - last))) ++last;
  return [first, last];
}

// The longest common subsequence, as a table of its lengths from each pair on.
function lengths(a, b, alike) {
  const table = Array.from({length: a.length + 1}, () => new Uint32Array(b.length + 1));
  for (let i = a.length - 1; i >= 0; --i) {
    for (let j = b.length - 1; j >= 0; --j) {
      table[i][j] = alike(a[i], b[j]) ? table[i + 1][j + 1] + 1 : Math.max(table[i + 1][j], table[i][j + 1]);
    }
  }
  return table;
}

function middle(a, b, alike) {
  const removed = (line) => ['removed', line];
  const added = (line) => ['added', line];
  if (a.length * b.length > MOST_PAIRS) return [...a.map(removed), ...b.map(added)];
  const table = lengths(a, b, alike);
  const found = [];
  let i = 0;
  let j = 0;
  while (i < a.length || j < b.length) {
    if (i < a.length && j < b.length && alike(a[i], b[j])) {
      found.push(['same', b[j]]);
      ++i;
      ++j;
    } else if (i < a.length && (j === b.length || table[i + 1][j] >= table[i][j + 1])) {
      found.push(removed(a[i++]));
    } else {
      found.push(added(b[j++]));
    }
  }
  return found;
}

// [kind, line], with kind 'same', 'removed', 'added', or 'skipped' for lines
// that are the same and far from any difference. `alike` says which are the same.
export function diff(a, b, alike = (x, y) => x === y) {
  const [first, last] = sameEnds(a, b, alike);
  const same = (line) => ['same', line];
  const all = [
    ...b.slice(0, first).map(same),
    ...middle(a.slice(first, a.length - last), b.slice(first, b.length - last), alike),
    ...b.slice(b.length - last).map(same),
  ];
  const near = new Set();
  all.forEach(([kind], i) => {
    if (kind === 'same') return;
    for (let at = i - CONTEXT; at <= i + CONTEXT; ++at) near.add(at);
  });
  const shown = [];
  let skipped = 0;
  all.forEach((line, i) => {
    if (!near.has(i)) {
      ++skipped;
      return;
    }
    if (skipped) shown.push(['skipped', `${skipped} unchanged lines`]);
    skipped = 0;
    shown.push(line);
  });
  if (skipped) shown.push(['skipped', `${skipped} unchanged lines`]);
  return shown;
}
