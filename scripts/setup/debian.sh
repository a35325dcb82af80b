#!/usr/bin/env bash
# Unpacks packages of Debian into an existing folder. Nothing is installed into the system, so no service starts.
#
#   scripts/setup/debian.sh FOLDER PACKAGE...
#
# DEBIAN_RELEASE names another release than the system's, such as `sid`. That needs scripts/setup/root.
set -euo pipefail
scripts=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
# shellcheck source=scripts/common/shell.sh
source "$scripts/common/shell.sh"
(($# >= 2)) || fail 'expected a folder and packages, as in `scripts/setup/debian.sh target/nginx nginx`'
cd "$1"
shift

if [ -n "${DEBIAN_RELEASE:-}" ]; then
  "$scripts/setup/root" "$DEBIAN_RELEASE" sh -c 'apt-get update -qq && apt-get download -qq "$@"' sh "$@"
elif ! command -v apt-get >/dev/null; then
  fail "cannot download $* without apt-get: use Debian"
elif ! apt-get download -qq "$@" 2>/dev/null; then
  apt-get update -qq
  apt-get download -qq "$@"
fi >&2
for package in "$@"; do
  dpkg-deb --extract "$package"_*.deb .
  rm "$package"_*.deb
done
