"""Drives headless Chromium over its own protocol, on a pair of pipes: no driver
and no library is needed.

    with Browser() as browser:
        page = browser.open("http://127.0.0.1:2379/console")
        page.click("nav a[href='#keys']")
        page.wait("document.querySelector('li') !== null")

What a page complains of (exceptions, refusals of its security policy) is kept in
`complaints`. The browser asks nothing of the network by itself.
"""
import base64
import fcntl
import json
import os
import pathlib
import select
import shutil
import signal
import subprocess
import tempfile
import time
from typing import Any, Callable

PROGRAMS = ("chromium", "chromium-browser", "google-chrome")
PATIENCE_S = 60

# What a key is called, and the text that it makes.
KEYS = {"Enter": (13, "\r"), "Tab": (9, ""), "ArrowDown": (40, ""), "ArrowUp": (38, ""), "ArrowLeft": (37, ""),
        "ArrowRight": (39, ""), "Home": (36, ""), "End": (35, ""), "Escape": (27, ""), " ": (32, " ")}

# Returns where to click on an element. The layout may change before the click arrives, so until
# `aim.abort()` a click on anything else is suppressed, and `aim.hit` tells which it was.
AIM = """(target) => {
    if (!target) return null;
    const aim = window.aim = new AbortController();
    for (const type of ['mousedown', 'mouseup', 'click']) {
        addEventListener(type, (event) => {
            if (aim.hit) return;
            if (target.contains(event.target)) {
                aim.hit = type === 'click';
            } else {
                event.preventDefault();
                event.stopImmediatePropagation();
            }
        }, {capture: true, signal: aim.signal});
    }
    target.scrollIntoView({block: 'center'});
    const box = target.getClientRects()[0];
    return [box.x + Math.min(box.width / 2, 40), box.y + box.height / 2];
}"""


class BrowserError(Exception):
    """The page is not as a test needs it."""


class Browser:
    """One browser with a new profile. Used by one thread."""

    def __init__(self, width: int = 1280, height: int = 900, flags: tuple[str, ...] = ()) -> None:
        program = next(filter(None, map(shutil.which, PROGRAMS)), None)
        assert program, "chromium is missing: tools/setup"
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="browser-", dir=os.environ.get("TEST_TMPDIR")))
        to_read, self.requests = os.pipe()
        self.answers, to_write = os.pipe()

        def connect() -> None:
            """Chromium reads from 3 and writes to 4."""
            ends = [fcntl.fcntl(end, fcntl.F_DUPFD, 10) for end in (to_read, to_write)]
            for end, number in zip(ends, (3, 4)):
                os.dup2(end, number)

        self.process = subprocess.Popen(
            [program, "--headless", "--remote-debugging-pipe", "--no-first-run", "--disable-background-networking",
             "--disable-component-update", "--disable-sync", "--disable-quic", "--disable-gpu",
             "--disable-dev-shm-usage", *(["--no-sandbox"] if os.getuid() == 0 else []),
             f"--user-data-dir={self.root / 'profile'}", f"--window-size={width},{height}", *flags, "about:blank"],
            preexec_fn=connect, pass_fds=(3, 4), env=dict(os.environ, HOME=str(self.root)), start_new_session=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        os.close(to_read)
        os.close(to_write)
        self.buffer = b""
        self.last_id = 0
        self.listeners: list[Callable[[dict[str, Any]], None]] = []

    def __enter__(self) -> "Browser":
        return self

    def __exit__(self, *_: object) -> None:
        try:
            os.killpg(self.process.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
        self.process.wait()
        os.close(self.requests)
        os.close(self.answers)
        shutil.rmtree(self.root, ignore_errors=True)

    def read(self, deadline: float) -> dict[str, Any]:
        while b"\0" not in self.buffer:
            left = deadline - time.monotonic()
            if left <= 0 or not select.select([self.answers], [], [], left)[0]:
                raise BrowserError("the browser says nothing")
            piece = os.read(self.answers, 1 << 20)
            if not piece:
                raise BrowserError("the browser has ended")
            self.buffer += piece
        message, self.buffer = self.buffer.split(b"\0", 1)
        said: dict[str, Any] = json.loads(message)
        return said

    def call(self, method: str, session: str = "", **parameters: Any) -> dict[str, Any]:
        self.last_id += 1
        message = {"id": self.last_id, "method": method, "params": parameters}
        if session:
            message["sessionId"] = session
        data = json.dumps(message).encode() + b"\0"
        while data:
            data = data[os.write(self.requests, data):]
        deadline = time.monotonic() + PATIENCE_S
        while True:
            said = self.read(deadline)
            if said.get("id") == self.last_id:
                if "error" in said:
                    raise BrowserError(f"{method}: {said['error']}")
                result: dict[str, Any] = said["result"]
                return result
            for listener in self.listeners:
                listener(said)

    def open(self, url: str) -> "Page":
        page = Page(self)
        page.go(url)
        return page


class Page:
    """One tab."""

    def __init__(self, browser: Browser) -> None:
        self.browser = browser
        self.complaints: list[str] = []
        self.events: list[dict[str, Any]] = []  # of the network
        target = browser.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = browser.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        browser.listeners.append(self.listen)
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.call(domain + ".enable")

    def call(self, method: str, **parameters: Any) -> dict[str, Any]:
        return self.browser.call(method, self.session, **parameters)

    def listen(self, said: dict[str, Any]) -> None:
        if said.get("sessionId") != self.session:
            return
        method, about = said["method"], said["params"]
        if method.startswith("Network."):
            self.events.append(said)
        elif method == "Runtime.exceptionThrown":
            details = about["exceptionDetails"]
            self.complaints.append(details.get("exception", {}).get("description") or details["text"])
        elif method == "Log.entryAdded" and about["entry"]["source"] != "network":
            self.complaints.append(about["entry"]["text"])
        elif method == "Page.javascriptDialogOpening":
            self.complaints.append("dialog: " + about["message"])

    def go(self, url: str) -> None:
        """Does not wait for the page to be loaded."""
        self.call("Page.navigate", url=url)

    def run(self, script: str) -> Any:
        """The value of an expression, which may be a promise."""
        done = self.call("Runtime.evaluate", expression=script, awaitPromise=True, returnByValue=True,
                         userGesture=True)
        if "exceptionDetails" in done:
            details = done["exceptionDetails"]
            raise BrowserError(f"{script}: {details.get('exception', {}).get('description', details['text'])}")
        return done["result"].get("value")

    def wait(self, condition: str, timeout_s: float = PATIENCE_S) -> Any:
        """Until the expression is true; returns its value."""
        deadline = time.monotonic() + timeout_s
        while True:
            value = self.run(condition)
            if value:
                return value
            if time.monotonic() > deadline:
                raise BrowserError(f"it does not become true: {condition}\n{self.text()[:3000]}\n{self.complaints}")
            time.sleep(0.05)

    def text(self, selector: str = "body") -> str:
        """What can be read in the first such element."""
        return str(self.run(f"document.querySelector({json.dumps(selector)})?.innerText ?? ''"))

    def wait_text(self, selector: str, text: str) -> None:
        self.wait(f"document.querySelector({json.dumps(selector)})?.innerText.includes({json.dumps(text)})")

    def click(self, selector: str, text: str = "") -> None:
        """The first such element that can be seen, and has the text; waits for it."""
        find = (f"[...document.querySelectorAll({json.dumps(selector)})].find((each) => each.checkVisibility() "
                f"&& each.innerText.includes({json.dumps(text)}))")
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            x, y = self.wait(f"document.readyState === 'complete' && ({AIM})({find})")
            for kind in ("mousePressed", "mouseReleased"):
                self.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=1)
            if self.run("aim.abort(), aim.hit"):
                return
        raise BrowserError(f"no click reaches {selector} {text}: it is covered or disabled")

    def type(self, text: str) -> None:
        self.call("Input.insertText", text=text)

    def press(self, key: str) -> None:
        code, text = KEYS[key]
        about = {"key": key, "code": key, "windowsVirtualKeyCode": code}
        self.call("Input.dispatchKeyEvent", type="keyDown" if text else "rawKeyDown", text=text, **about)
        self.call("Input.dispatchKeyEvent", type="keyUp", **about)

    def resize(self, width: int, height: int, phone: bool = False) -> None:
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=phone)

    def screenshot(self, path: pathlib.Path) -> None:
        path.write_bytes(base64.b64decode(self.call("Page.captureScreenshot")["data"]))

    def answers(self, path: str) -> list[str]:
        """The bodies of all answers so far from a URL that ends so."""
        done = {said["params"]["requestId"] for said in self.events if said["method"] == "Network.loadingFinished"}
        return [str(self.call("Network.getResponseBody", requestId=said["params"]["requestId"])["body"])
                for said in list(self.events)
                if said["method"] == "Network.responseReceived" and said["params"]["requestId"] in done and
                said["params"]["response"]["url"].endswith(path)]

    def close(self) -> None:
        self.browser.listeners.remove(self.listen)
        self.call("Page.close")
