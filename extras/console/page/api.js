// The page's requests to its server. All paths are below the page's own,
// so that the console works behind a proxy too.

const ROOT = new URL('.', import.meta.url);
const LONGEST_MS = 20_000;

// The current login. It is stored only here, and is lost with the page.
let token = '';
let onStranger = () => {};

export class ApiError extends Error {
  constructor(message, status) {
    super(message);
    this.status = status;  // 0: there was no response
  }
  // The server requires a login.
  get isStranger() {
    return this.status === 401 || /user name is empty|invalid auth token/.test(this.message);
  }
}

// `called` when a call was refused because no user is logged in.
export function whenStranger(called) {
  onStranger = called;
}

export async function logIn(name, password) {
  token = '';
  token = (await post('v3/auth/authenticate', {name, password})).token;
}

export function logOut() {
  token = '';
}

function messageOf(text) {
  try {
    const answer = JSON.parse(text);
    return answer.message || answer.error || text;
  } catch {
    return text.trim();
  }
}

async function ask(path, options) {
  let answer;
  try {
    answer = await fetch(new URL(path, ROOT), {
      cache: 'no-store',
      ...options,
      headers: token ? {Authorization: token} : {},
    });
  } catch (error) {
    if (options.signal?.aborted && error.name === 'AbortError') throw error;
    throw new ApiError('the member is not responding', 0);
  }
  if (answer.ok) return answer;
  const error = new ApiError(messageOf(await answer.text()) || answer.statusText, answer.status);
  if (error.isStranger) onStranger(error);
  throw error;
}

export async function text(path) {
  return (await ask(path, {signal: AbortSignal.timeout(LONGEST_MS)})).text();
}

export const get = async (path) => JSON.parse(await text(path));

export async function post(path, body) {
  const answer = await ask(path, {
    method: 'POST',
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(LONGEST_MS),
  });
  return answer.json();
}

// Calls `each` with every object of a stream, until it ends or `signal` ends it.
export async function stream(path, body, signal, each) {
  const answer = await ask(path, {method: 'POST', body: JSON.stringify(body), signal});
  const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = '';;) {
    const {done, value} = await reader.read();
    if (done) return;
    const lines = (rest + value).split('\n');
    rest = lines.pop();
    for (const line of lines.filter(Boolean)) {
      const message = JSON.parse(line);
      if (message.error) throw new ApiError(message.error.message, message.error.http_code);
      each(message.result);
    }
  }
}
