// Startup: the login, the choice of page, and the header of all pages.

import * as api from './api.js';
import {Changes} from './changes.js';
import * as cluster from './cluster.js';
import {button, note} from './dom.js';
import {Keys} from './keys.js';
import {Leases} from './leases.js';
import {login} from './login.js';
import {Overview} from './overview.js';
import {Rules} from './rules.js';
import * as theme from './theme.js';
import {Usage} from './usage.js';
import {Watch} from './watch.js';

const PAGES = {
  overview: Overview, keys: Keys, changes: Changes, rules: Rules, watch: Watch, leases: Leases, usage: Usage,
};

const main = document.getElementById('content');
let session = null;
let open = null;  // {name, page}

// "#keys/a/b" -> ["keys", "a/b"]
function place() {
  const [, name, rest] = /^#?([a-z]*)\/?(.*)$/s.exec(location.hash) || [];
  return PAGES[name] ? [name, rest] : ['overview', ''];
}

function route() {
  if (location.hash === '#content') {
    history.replaceState(null, '', '#' + (open?.name || 'overview'));
    main.focus();
    return;
  }
  if (!session) return;
  const [name, rest] = place();
  document.title = `${name[0].toUpperCase()}${name.slice(1)} – Strata`;
  if (open?.name !== name) {
    open?.page.close();
    main.replaceChildren();
    open = {name, page: new PAGES[name](main, session)};
  }
  for (const link of document.querySelectorAll('nav a')) {
    link.hash === '#' + name ? link.setAttribute('aria-current', 'page') :
        link.removeAttribute('aria-current');
  }
  open.page.show?.(rest);
}

function close() {
  open?.page.close();
  open = null;
  session = null;
  cluster.stop();
}

function askWho() {
  if (!session && main.querySelector('.login')) return;
  close();
  document.getElementById('user').replaceChildren();
  main.replaceChildren(login(begin));
  main.querySelector('input').focus();
}

// Until the member responds.
async function start() {
  for (;;) {
    try {
      return await begin();
    } catch (error) {
      main.replaceChildren(note('error', `${error.message}. Trying again.`));
    }
    await new Promise((resolve) => setTimeout(resolve, 2000));
  }
}

async function begin() {
  const found = await api.get('session');
  if (found.auth && !found.user) return askWho();
  session = found;
  document.getElementById('user').replaceChildren(...(found.user ? [found.user, button('Log out', () => {
    api.logOut();
    askWho();
  })] : []));
  main.replaceChildren();
  cluster.start();
  route();
}

function tellTrouble() {
  const trouble = document.getElementById('trouble');
  const {view, failure} = cluster;
  trouble.hidden = !failure;
  trouble.textContent = failure ? `Cannot refresh: ${failure.message}. Trying again.` : '';
  main.classList.toggle('stale', Boolean(failure));
  document.getElementById('member').textContent = view ? `member ${cluster.nameOf(view.self)}` : '';
}

theme.start(document.getElementById('theme'));
api.whenStranger(askWho);
addEventListener('hashchange', route);
cluster.follow(tellTrouble);
start();
