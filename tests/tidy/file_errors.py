"""The rules that keep an I/O error from reading as a missing file or an empty directory."""

import re

LOOKUP = re.compile(
    r"(?<![\w.>])([lf]?stat|fstatat|statx|e?access|faccessat|(?:fd)?opendir|readdir|scandir|glob"
    r"|n?ftw|fts_open)\s*\("
)
# The direct calls outside io/file.c. For a new one, decide what each errno means.
DIRECT_LOOKUPS = {
    # They report the error, or tell it from ENOENT.
    "io/config_file.c": "access",
    "cli/container/volume.c": "access glob stat",
    "cli/command/profile_files.c": "access",
    "cli/tools/records/dump_log.c": "fstat",
    "cli/tools/server_start.c": "access",
    "cli/tools/storage.c": "access stat",
    # They ask for permissions or owners, and the later use of the file reports an error.
    "io/kept_files.c": "access fstat",
    "server/hardening/capabilities.c": "access faccessat opendir readdir",
    "cli/takeover/workspace.c": "access",
    "cli/container/health.c": "access",
    "cli/container/owner.c": "faccessat stat",
    "cli/container/secrets.c": "stat",
    "security/kerberos/client.c": "access",
    # Both kinds; its tree walks only add up sizes and set owners.
    "cli/takeover/files.c": "access fts_open lstat stat",
    # An error only changes when a file is rotated or loaded again.
    "broker/security/audit_output.c": "fstat stat",
    "security/tls_context.c": "stat",
    # An error only means that callers do not wait for their lines.
    "io/log_output.c": "fstat",
    # They read /proc.
    "features/http/metrics/render_process.c": "opendir readdir stat",
    "cli/tools/server_stop.c": "opendir readdir stat",
}
FOLDED = re.compile(
    r"\b(\w+_exists(?:_in)?|file_list\w*|log_dir_inspect)\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)"
    r"\s*(?:==\s*STATUS_OK|[!=]=\s*STATUS_NOT_FOUND)"
)


def direct_file_lookups(tree):
    for source in tree.values():
        if not source.is_product or source.path == "io/file.c":
            continue
        allowed = DIRECT_LOOKUPS.get(source.path, "").split()
        for number, line in enumerate(source.code_lines, start=1):
            for call in LOOKUP.findall(line):
                if call not in allowed:
                    yield source.path, number, f"{call}(): take io/file.h or io/config_file.h"


def folded_file_errors(tree):
    """A lookup has three results, and such a comparison merges the error with an answer."""
    for source in tree.values():
        for match in FOLDED.finditer(source.code) if source.is_product else ():
            number = source.code.count("\n", 0, match.start()) + 1
            yield source.path, number, f"{match[1]}(): keep the status, and handle its errors"
