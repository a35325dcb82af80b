# shellcheck shell=bash
# The functions that several shell scripts share.

fail() {
  echo "error: $1" >&2
  exit 1
}

# Installs a package of Debian into the system, which only root can do.
install_package() {
  { ((EUID == 0)) && command -v apt-get >/dev/null; } || fail "$1 is missing: install it and repeat the command"
  apt-get update -qq >&2 && apt-get install -y -qq "$1" >/dev/null
}

# Reads the JSON messages of cargo, and prints the path of the executable of the test or benchmark with the given name.
executable_of() {
  sed -n 's/.*"executable":"\([^"]*\)".*/\1/p' | grep "/$1-[^/]*$" | tail -n 1
}
