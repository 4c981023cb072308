#!/usr/bin/env python3
"""The harness notices each thing that must not happen in a page."""

from harness import MARKUP, Mode, flow, main

SINGLE = Mode(count=1)


def assert_noticed(tab, problem):
    try:
        tab.check()
    except AssertionError as error:
        assert problem in str(error), error
        tab.problems.clear()
    else:
        raise AssertionError(f"not noticed: {problem}")


@flow(SINGLE)
def test_forbidden_events_fail_a_case(tab):
    page = tab.page
    # The broker's own pages have a policy that would block these events.
    page.route("**/blank", lambda route: route.fulfill(content_type="text/html", body="<p>"))
    page.goto(tab.origin + "/blank")
    tab.check()
    with page.expect_event("pageerror"):
        page.evaluate("setTimeout(() => { throw new Error('thrown'); })")
    assert_noticed(tab, "page error: thrown")
    with page.expect_request("**/health/ready"):
        page.evaluate(
            "(url) => fetch(url).catch(() => {})",
            tab.origin.replace("127.0.0.1", "localhost") + "/health/ready",
        )
    assert_noticed(tab, "a request to another origin")
    with page.expect_event("dialog"):
        page.evaluate("(text) => { document.body.innerHTML = text; }", MARKUP)
    assert_noticed(tab, "an injected element")
    page.reload()
    with page.expect_console_message(lambda message: "CSP violation" in message.text):
        page.evaluate("""() => {
            const policy = {httpEquiv: "Content-Security-Policy", content: "img-src 'none'"};
            document.head.append(Object.assign(document.createElement("meta"), policy));
            document.body.append(Object.assign(new Image(), {src: "/health/live"}));
        }""")
    assert_noticed(tab, "CSP violation of img-src")


if __name__ == "__main__":
    main(globals())
