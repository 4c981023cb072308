#!/usr/bin/env python3
"""How the broker serves the console's files: negotiation, revalidation and security headers."""

import gzip
import http.client
import os
import re
import sys
from contextlib import ExitStack, closing

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
from ottla import Broker

TYPES = {
    "/": "text/html",
    "/console/app.js": "text/javascript",
    "/console/app.css": "text/css",
    "/console/icon.svg": "image/svg+xml",
    "/console/licenses.txt": "text/plain",
}
MAX_COMPRESSED_BYTES = 300_000
connection = None


def ask(path, method="GET", **headers):
    """All requests share one connection, so a stray body breaks the next response."""
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    connection.request(method, path, headers={"Accept": "text/html", **headers})
    response = connection.getresponse()
    return response.status, response.headers, response.read()


def test_each_file_has_its_type_and_the_security_headers():
    for path, kind in TYPES.items():
        status, headers, body = ask(path)
        assert (status, headers.get_content_type()) == (200, kind) and body, path
        policy = headers["Content-Security-Policy"]
        assert {"default-src 'none'", "script-src 'self'", "frame-ancestors 'none'"} <= set(
            policy.split("; ")
        )
        assert "unsafe" not in policy and "*" not in policy, policy
        assert headers["X-Content-Type-Options"] == "nosniff"
        assert headers["Referrer-Policy"] == "same-origin"
        assert headers["Cross-Origin-Resource-Policy"] == "same-origin"


def test_the_page_names_only_files_that_are_served():
    names = re.findall(r'(?:src|href)="([^"#]+)"', ask("/")[2].decode())
    paths = {"/" + name.removeprefix("./") for name in names}
    assert "/console/app.js" in paths and paths <= set(TYPES), names


def test_both_encodings_have_the_same_content():
    total = 0
    for path in TYPES:
        _, headers, packed = ask(path, Accept_Encoding="br, gzip")
        assert headers["Content-Encoding"] == "gzip" and "Accept-Encoding" in headers["Vary"]
        assert gzip.decompress(packed) == ask(path)[2], path
        total += len(packed)
    assert total <= MAX_COMPRESSED_BYTES, total
    return f"{total} bytes compressed"


def test_gzip_is_sent_only_if_it_is_accepted():
    accepting = ["gzip", "GZip ; q=0.5", "br;q=0,gzip", "gzip, br;q=0"]
    others = ["", "identity", "gzip;q=0", "br, gzip; Q=0.000", "gzipped", "gzip;q=", ",;,"]
    for value in accepting + others:
        status, headers, _ = ask("/console/app.css", Accept_Encoding=value)
        assert status == 200 and ("Content-Encoding" in headers) == (value in accepting), value


def test_an_unchanged_file_is_not_sent_again():
    tags = {path: ask(path)[1]["ETag"] for path in TYPES}
    assert len(set(tags.values())) == len(TYPES), tags
    for path, tag in tags.items():
        for value in (tag, f'"other", {tag}', tag.removeprefix("W/"), "*"):
            status, headers, _ = ask(path, If_None_Match=value)
            assert (status, headers["ETag"], headers["Cache-Control"]) == (304, tag, "no-cache")
    assert ask("/console/app.js", If_None_Match=tags["/"])[0] == 200


def test_head_has_the_length_and_no_body():
    for encoding in ("gzip", "identity"):
        status, headers, _ = ask("/console/app.js", "HEAD", Accept_Encoding=encoding)
        body = ask("/console/app.js", Accept_Encoding=encoding)[2]
        assert (status, int(headers["Content-Length"])) == (200, len(body))


def test_only_browsers_get_the_page():
    browser = "application/xhtml+xml,text/html;q=0.9,*/*;q=0.8"
    assert ask("/?a=b", Accept=browser)[1].get_content_type() == "text/html"
    for value in ("*/*", "text/plain", "text/html;q=0"):
        status, headers, body = ask("/", Accept=value)
        assert (status, headers.get_content_type()) == (200, "text/plain") and b"/metrics" in body


def test_other_paths_and_methods_get_no_file():
    for name in ("", "none.js", "index.html", "app.js/", "app.j", "../console/app.js", "%00"):
        assert ask("/console/" + name)[0] == 404, name
    for method in ("POST", "PUT", "DELETE"):
        assert ask("/", method)[0] == 405 and ask("/console/app.js", method)[0] in (404, 405)


def test_the_licenses_of_the_libraries_are_included():
    text = ask("/console/licenses.txt")[2].decode()
    names = set(re.findall(r"^== (\S+) \d", text, re.M))
    assert {"preact", "uplot"} <= names and not {"esbuild", "eslint"} & names, names
    assert text.count("Copyright") >= len(names)


if __name__ == "__main__":
    if os.environ.get("OTTLA_CONSOLE") == "false":
        cases.skip_all("smoke", "OTTLA_CONSOLE=false")
    with ExitStack() as stack:
        if "--list" not in sys.argv:
            broker = stack.enter_context(Broker(metrics.listener()))
            connection = http.client.HTTPConnection(*metrics.address(broker), timeout=30)
            stack.enter_context(closing(connection))
        try:
            cases.main("smoke", globals())
        except SystemExit as end:  # a clean stop also checks the broker's status and log
            if end.code:
                raise
