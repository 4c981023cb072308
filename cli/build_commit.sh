#!/bin/sh
# Prints the first eight hex digits of a source tree's commit, or nothing if it is unknown.
#
#   build_commit.sh TREE
#
# --git-dir keeps git from finding an enclosing repository. --short=8 could print more digits.
git --git-dir="$1/.git" rev-parse --verify HEAD 2>/dev/null | cut -c1-8
