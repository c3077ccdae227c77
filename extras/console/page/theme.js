// Light, dark, or as the system has it. The choice is kept in the browser.

const NEXT = {auto: 'light', light: 'dark', dark: 'auto'};

export function start(button) {
  const root = document.documentElement;
  const set = (name) => {
    name === 'auto' ? root.removeAttribute('data-theme') : root.setAttribute('data-theme', name);
    button.textContent = {auto: 'Auto', light: 'Light', dark: 'Dark'}[name];
    button.setAttribute('aria-label', `Theme: ${name}. Switch to ${NEXT[name]}.`);
    button.dataset.name = name;
  };
  button.addEventListener('click', () => {
    set(NEXT[button.dataset.name]);
    localStorage.setItem('strata-theme', button.dataset.name);
  });
  const kept = localStorage.getItem('strata-theme');
  set(NEXT[kept] ? kept : 'auto');
}
