"""Chromium under Playwright, and a tab that records what must never happen in the console."""

import contextlib
import os

from deployment import ADMIN
from playwright.sync_api import expect, sync_playwright

from sasl import password_of

TIMEOUT_MS = 60000
VIEWPORT = {"width": 1440, "height": 900}
FLAGS = [
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
]
# It leaves an attribute or an element, and holds the special characters of URLs.
MARKUP = "\"'><img data-injected src=x onerror=alert(1)>&lt;/?#%41"
PROBLEM = "forbidden: "
WATCHER = f"""
addEventListener("securitypolicyviolation", (event) => console.error(
    `{PROBLEM}CSP violation of ${{event.violatedDirective}} by ${{event.blockedURI}}`));
new MutationObserver(() => {{
    if (document.querySelector("[data-injected]")) console.error("{PROBLEM}an injected element");
}}).observe(document, {{childList: true, subtree: true, attributes: true}});
"""


@contextlib.contextmanager
def chromium(path):
    expect.set_options(timeout=TIMEOUT_MS)
    with sync_playwright() as playwright:
        with playwright.chromium.launch(executable_path=path, args=FLAGS) as browser:
            yield browser


class Tab:
    """A Playwright `page` with empty storage, on one node of `cluster`, a Deployment."""

    def __init__(self, browser, cluster, node=1, screenshots=None):
        self.cluster, self.origin, self.screenshots = cluster, cluster.origin(node), screenshots
        self.problems = []
        self.other_origin = None  # of an identity provider, for which the page may leave
        self.needs_login = cluster.has_login
        self.context = browser.new_context(viewport=VIEWPORT, locale="en-US", timezone_id="UTC")
        self.context.set_default_timeout(TIMEOUT_MS)
        self.context.add_init_script(WATCHER)
        self.context.on("request", self.check_request)
        self.page = self.context.new_page()
        self.page.on("console", self.check_message)
        self.page.on("dialog", self.reject_dialog)
        self.page.on("pageerror", lambda error: self.problems.append(f"page error: {error}"))

    def check_request(self, request):
        origins = tuple(f"{one}/" for one in (self.origin, self.other_origin) if one)
        if not request.url.removeprefix("blob:").startswith(origins):
            self.problems.append(f"a request to another origin: {request.url}")

    def check_message(self, message):
        if message.text.startswith(PROBLEM):
            self.problems.append(message.text.removeprefix(PROBLEM))

    def reject_dialog(self, dialog):
        self.problems.append(f"a native dialog: {dialog.message}")
        dialog.dismiss()

    def check(self):
        """Fails if the page did something forbidden. The round trip delivers pending events."""
        self.page.evaluate("new Promise((resolve) => setTimeout(resolve))")
        assert not self.problems, "; ".join(dict.fromkeys(self.problems))

    def goto(self, route):
        """Shows a route, such as /topics, without logging in."""
        self.page.goto(f"{self.origin}/#{route}")

    def open(self, route, user=ADMIN, password=None):
        """Shows a route, after a login where one is needed; returns the page."""
        self.goto(route)
        if self.needs_login:
            self.log_in(user, password)
        return self.page

    def log_in(self, user=ADMIN, password=None):
        name = self.page.locator("input[autocomplete=username]")
        name.fill(user)
        secret = self.page.locator("input[autocomplete=current-password]")
        secret.fill(password or password_of(user))
        secret.press("Enter")
        expect(name).to_have_count(0)
        self.needs_login = False

    def button(self, name, within=None):
        return (within or self.page).get_by_role("button", name=name, exact=True)

    def row(self, *texts, within=None):
        """The table rows that contain all these texts."""
        rows = (within or self.page).locator("tbody tr")
        for text in texts:
            rows = rows.filter(has_text=text)
        return rows

    @property
    def dialog(self):
        return self.page.get_by_role("dialog")

    def show_tab(self, name):
        """Follows the link of one of the page's tabs."""
        self.page.locator(".tabs").get_by_role("link", name=name).click()

    def stat(self, label):
        """The value of one of the page's figures."""
        return self.page.get_by_role("group", name=label, exact=True).locator(".stat-value")

    def fill(self, values):
        """Fills the fields of the open dialog, which are given by their labels."""
        for label, value in values.items():
            field = self.dialog.get_by_label(label, exact=True)
            if isinstance(value, bool):
                field.set_checked(value)
            elif field.evaluate("(element) => element.tagName") == "SELECT":
                field.select_option(label=value)
            else:
                field.fill(value)

    def submit(self, name):
        """Presses a button of the open dialog, and waits until the dialog has closed."""
        self.button(name, self.dialog).click()
        expect(self.dialog).to_have_count(0)

    def screenshot(self, name):
        """With --screenshots, saves NAME-light.png and NAME-dark.png."""
        for theme in ("dark", "light") if self.screenshots else ():
            self.page.emulate_media(color_scheme=theme)
            self.page.evaluate("new Promise((resolve) => requestAnimationFrame(resolve))")
            path = os.path.join(self.screenshots, f"{name}-{theme}.png")
            self.page.screenshot(path=path, animations="disabled")

    def screenshot_at_both_widths(self, name):
        """Also checks that the page does not scroll sideways on a phone and a small laptop."""
        for width, height in ((390, 844), (1280, 768)):
            self.page.set_viewport_size({"width": width, "height": height})
            assert self.page.evaluate("document.documentElement.scrollWidth") <= width, name
            self.screenshot(f"{name}-{width}")
