// Elements, made so that text stays text: nothing here takes HTML.

// h('p', {class: 'note', onclick: f, hidden: true}, 'text', element, ...).
// Children that are null or false are left out.
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    set(element, name, value);
  }
  element.append(...children.flat(Infinity).filter(
      (child) => child !== null && child !== false && child !== undefined));
  return element;
}

export function svg(tag, attributes = {}, ...children) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) {
    element.setAttribute(name, value);
  }
  element.append(...children);
  return element;
}

function set(element, name, value) {
  if (name.startsWith('on')) {
    element.addEventListener(name.slice(2), value);
  } else if (value === true) {
    element.setAttribute(name, '');
  } else if (value !== false && value !== null && value !== undefined) {
    element.setAttribute(name, value);
  }
}

// A message where data would be: `kind` is 'empty', 'wait' or 'error'.
export function note(kind, ...text) {
  return h('p', {class: `note ${kind}`, role: kind === 'error' ? 'alert' : null},
           ...text);
}

// A button whose work is in progress cannot be pressed again.
export function button(label, work, attributes = {}) {
  const made = h('button', {type: 'button', ...attributes}, label);
  made.addEventListener('click', async () => {
    made.disabled = true;
    try {
      await work();
    } finally {
      made.disabled = false;
    }
  });
  return made;
}

export const checkbox = (name, label) => h('label', {}, h('input', {type: 'checkbox', name}), label);

export const valuesOf = (form) => Object.fromEntries(new FormData(form));

// One of several, as buttons in a row; `choose` gets its name.
export function choice(label, names, chosen, choose) {
  const group = h('div', {class: 'choice', role: 'group', 'aria-label': label});
  const mark = (name) => {
    for (const each of group.children) {
      each.setAttribute('aria-pressed', each.dataset.name === name);
    }
  };
  for (const [name, text] of names) {
    group.append(h('button', {
      type: 'button', 'data-name': name,
      onclick: () => {
        mark(name);
        choose(name);
      }}, text));
  }
  mark(chosen);
  return group;
}

// A table whose rows are lists of cells, the first being the row's heading. A
// column whose name begins with '#' holds numbers. On a phone, each row of the
// `kind` "cards" becomes a card.
export function table(columns, rows, kind = '') {
  const names = columns.map((column) => column.replace(/^#/, ''));
  const align = (i) => columns[i].startsWith('#') ? 'number' : null;
  return h('div', {class: 'scroll'}, h('table', {class: kind},
      h('thead', {}, h('tr', {}, names.map((name, i) => h('th', {scope: 'col', class: align(i)}, name)))),
      h('tbody', {}, rows.map((cells) => h('tr', {}, cells.map((cell, i) => i === 0 ?
          h('th', {scope: 'row'}, cell) :
          h('td', {class: align(i), 'data-label': names[i], 'data-none': cell === '–'}, cell)))))));
}

// Like replaceChildren, but keeps what is unchanged, and with it the focus, the
// selection and the scroll position. Listeners of `children` may be lost.
export function update(parent, children) {
  const shell = (node) => node.cloneNode(false);
  children.forEach((child, i) => {
    const old = parent.childNodes[i];
    if (!old) {
      parent.append(child);
    } else if (shell(old).isEqualNode(shell(child))) {
      update(old, [...child.childNodes]);
    } else {
      old.replaceWith(child);
    }
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}
