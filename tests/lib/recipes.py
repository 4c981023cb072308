"""The secured set-ups that the manual shows, as the properties of a broker.

A recipe is the broker keys in the code blocks of one section, or the `key=value` spans of one
paragraph or table row. A `properties` block with `listeners` starts a new set-up, and so does the
first recipe of a page. Any other recipe is added to the set-up before it. The values of the Helm
chart on its two pages are rendered with Helm.
"""

import csv
import json
import re
import subprocess
from pathlib import Path

import conda
from ottla import TOP
from pyyaml import yaml

BLOCK = re.compile(r"^ *```(\w*)\n(.*?)^ *```", re.M | re.S)
SECURED = re.compile(
    r"(^|\.)(ssl\.|sasl\.|ottla\.(oauth|proxy)\.|authorizer\.)|^listener.*(SSL|SASL_PLAINTEXT)\b"
)
OF_A_CLIENT = re.compile(r"^(security\.protocol|sasl\.mechanism)=", re.M)
OF_OTHER_SYSTEMS = ("ottla.remote.", "confluent.")
CHART_PAGES = ("guide/kubernetes.md", "reference/chart.md")
GENERATED = [f"reference/{one}.md" for one in ("commands", "configuration", "findings", "metrics")]
with open(Path(TOP, "broker/config/keys.tsv")) as table:
    ROWS = csv.DictReader(table, delimiter="\t", quoting=csv.QUOTE_NONE)
    KEYS = {row["name"] for row in ROWS if row["scope"] == "broker"}


def broker_keys(pairs):
    """Of (name, value), where the name may be that of a variable."""
    found = {}
    for name, value in pairs:
        key = name.removeprefix("KAFKA_").lower().replace("_", ".") if name.isupper() else name
        if (key in KEYS or key.startswith("listener.name.")) and not key.startswith(
            OF_OTHER_SYSTEMS
        ):
            found[key] = value.strip()
    return found


def keys_of_block(language, text):
    if OF_A_CLIENT.search(text):
        return {}
    text = re.sub(r"\\\n\s*", "", text)
    if language == "yaml":
        return broker_keys(re.findall(r"(KAFKA_\w+): (?:\|\n\s*)?[\"']?(.*?)[\"']?$", text, re.M))
    lines = re.findall(r'^(?:roll ")?([a-z][\w.-]+)=(.*?)"?$', text, re.M)
    return broker_keys(lines + re.findall(r"\b(KAFKA_\w+)=(\S+)", text))


def is_secured(keys):
    return any(SECURED.search(f"{key}={value}") for key, value in keys.items())


def sections(page):
    """(heading, text), from the top."""
    text = Path(TOP, "docs", page).read_text()
    parts = re.split(r"^##+ (.*)\n", text, flags=re.M)
    return zip(["top", *parts[1::2]], parts[::2], strict=True)


def of_page(page):
    base = {}
    for heading, text in sections(page):
        keys, is_new = {}, not base
        for language, block in BLOCK.findall(text):
            of_block = keys_of_block(language, block)
            is_new |= language == "properties" and "listeners" in of_block
            keys |= of_block
        if is_secured(keys):
            base = keys if is_new else base
            yield heading, base | keys
        paragraphs = re.split(r"\n\n|\n(?=\|)", BLOCK.sub("", text))
        for number, paragraph in enumerate(paragraphs):
            keys = broker_keys(re.findall(r"`([a-z][\w.]+)=([^`]+)`", paragraph))
            if "listeners" in base and is_secured(keys):
                yield f"{heading}, part {number}", base | keys


def of_manual():
    """{name: properties}"""
    pages = sorted(
        f"{folder}/{path.name}"
        for folder in ("guide", "reference")
        for path in Path(TOP, "docs", folder).glob("*.md")
    )
    return {
        f"{page}: {name}": keys
        for page in pages
        if page not in (*CHART_PAGES, *GENERATED)
        for name, keys in of_page(page)
    }


def render(values):
    """The properties of a voter with an external listener; None if Helm rejects the values."""
    values = {"external": {"enabled": True}} | values
    helm = conda.programs("kubernetes-helm==4.2.0") + "/helm"
    words = [helm, "template", "my", Path(TOP, "packaging/helm/ottla"), "--values", "-"]
    done = subprocess.run(words, input=json.dumps(values), capture_output=True, text=True)
    if done.returncode != 0:
        return None
    objects = filter(None, yaml.safe_load_all(done.stdout))
    (data,) = (one["data"] for one in objects if one["kind"] == "ConfigMap")
    keys = dict(line.split("=", 1) for line in data["server.properties"].splitlines() if line)
    script = Path(TOP, "packaging/helm/ottla/scripts/start.sh").read_text()
    return keys | {"listeners": ",".join(re.findall(r"listeners\+?=,?(\w+://.*)", script))}


def of_chart():
    """{name: properties}. Values that Helm rejects alone are added to the earlier ones."""
    found, earlier = {}, {}
    parts = [(page, *section) for page in CHART_PAGES for section in sections(page)]
    for page, heading, text in parts:
        blocks = [block for language, block in BLOCK.findall(text) if language == "yaml"]
        for number, values in enumerate(map(yaml.safe_load, blocks)):
            keys = render(values) or render(earlier | values)
            assert keys, f"Helm rejects the values below {heading}"
            earlier |= {name: values[name] for name in values.keys() & {"tls", "sasl", "external"}}
            if is_secured(keys):
                found[f"{page}: {heading}, part {number}"] = keys
    return found
