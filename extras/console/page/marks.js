// Finds the words in which a removed line and its replacement differ.

const KINDS = {'+': 'added', '-': 'removed', ' ': 'same'};
const WORD = /[\p{L}\p{M}\p{N}_]+|\s+|./gsu;
// Comparing two lines is quadratic. Beyond this many pairs of words, one mark
// reaches from the first difference to the last.
const WORD_PAIRS_MAX = 40_000;

// "  image: web:2" -> "  image: "
const labelOf = (text) => /^[^:=]{1,200}(: | ?= ?)/.exec(text)?.[0] ?? '';

// Lines with the same label belong together, and the others in their order if
// both sides have equally many.
function pairLines(removed, added) {
  const join = (old, now) => {
    old.partner = now;
    now.partner = old;
  };
  for (const old of removed.filter(({label}) => label)) {
    const now = added.find(({label, partner}) => !partner && label === old.label);
    if (now) join(old, now);
  }
  const [olds, nows] = [removed, added].map((lines) => lines.filter(({partner}) => !partner));
  if (olds.length === nows.length) olds.forEach((old, i) => join(old, nows[i]));
}

// The lines of a unified diff, as {kind, sign, text, label, partner}.
export function parsePatch(patch) {
  const lines = patch.split('\n').slice(0, -1).map((line) => KINDS[line[0]] ?
      {kind: KINDS[line[0]], sign: line[0], text: line.slice(1), label: labelOf(line.slice(1))} :
      {kind: 'skipped', text: line});
  let edit = {removed: [], added: []};
  for (const line of [...lines, {kind: 'same'}]) {
    edit[line.kind]?.push(line);
    if (line.kind !== 'same') continue;
    pairLines(edit.removed, edit.added);
    edit = {removed: [], added: []};
  }
  return lines;
}

// Clears the marks of a longest common subsequence.
function unmarkCommon(a, b) {
  const lengths = Array.from({length: a.length + 1}, () => new Uint16Array(b.length + 1));
  for (let i = a.length - 1; i >= 0; --i) {
    for (let j = b.length - 1; j >= 0; --j) {
      lengths[i][j] = a[i].text === b[j].text ? lengths[i + 1][j + 1] + 1 :
          Math.max(lengths[i + 1][j], lengths[i][j + 1]);
    }
  }
  for (let i = 0, j = 0; i < a.length && j < b.length;) {
    if (a[i].text === b[j].text) {
      a[i++].marked = b[j++].marked = false;
    } else if (lengths[i + 1][j] >= lengths[i][j + 1]) {
      ++i;
    } else {
      ++j;
    }
  }
}

// A single character between two marks is marked too: "1.9" against "2.0" is
// one difference.
function joinWords(words) {
  const runs = [];
  words.forEach(({text, marked}, i) => {
    marked ||= Boolean(text.length === 1 && words[i - 1]?.marked && words[i + 1]?.marked);
    if (runs.at(-1)?.marked === marked) {
      runs.at(-1).text += text;
    } else {
      runs.push({text, marked});
    }
  });
  return runs;
}

// Splits a line of parsePatch into runs of {text, marked}.
export function markedRuns(line) {
  if (!line.partner) return [{text: line.text, marked: false}];
  const sides = line.kind === 'removed' ? [line, line.partner] : [line.partner, line];
  const [a, b] = sides.map((side) => (side.text.match(WORD) ?? []).map((text) => ({text, marked: true})));
  for (const [first, step] of [[0, 1], [-1, -1]]) {
    for (let i = first; a.at(i)?.marked && b.at(i)?.marked && a.at(i).text === b.at(i).text; i += step) {
      a.at(i).marked = b.at(i).marked = false;
    }
  }
  const [restA, restB] = [a, b].map((words) => words.filter(({marked}) => marked));
  if ((restA.length + 1) * (restB.length + 1) <= WORD_PAIRS_MAX) unmarkCommon(restA, restB);
  return joinWords(line.kind === 'removed' ? a : b);
}
