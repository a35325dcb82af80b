#!/usr/bin/env bash
# Installs the servers and tools that the tests of executables run, and prints the folder with links to their programs.
#
#   PATH=$(scripts/setup/servers.sh):$PATH                  all but mysql
#   PATH=$(scripts/setup/servers.sh postgres redis):$PATH   only these
#   PATH=$(scripts/setup/servers.sh postgres=12.3):$PATH    this version of conda-forge, or `newest`, in a folder of its own
#   PATH=$(scripts/setup/servers.sh etcd=trixie):$PATH      the etcd or NATS of this release of Debian; needs scripts/setup/root
#
# Everything goes into target/servers, or into the folder that SERVERS_FOLDER names. Packages of Debian are only unpacked
# there, so no service starts. Python and Java are installed only if the system has none.
# `drivers` is a Python environment with database drivers and pytest. Run it as `$(readlink FOLDER/python-with-drivers)`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/common/shell.sh

ALL=(postgres redis etcd mariadb nats nginx go python node java drivers)
folder=$(realpath --canonicalize-missing "${SERVERS_FOLDER:-target/servers}")
mkdir -p "$folder/bin"

# from_conda PACKAGE VERSION PROGRAM...
from_conda() {
  local programs program
  programs=$(CONDA_FOLDER=$folder scripts/setup/conda.sh "$1" "$2")
  for program in "${@:3}"; do ln -sf "$programs/$program" "$folder/bin/"; done
}

# unpack FOLDER PACKAGE [RELEASE]
unpack() {
  [ ! -f "$1/installed" ] || return 0
  rm -rf "$1" && mkdir "$1"
  DEBIAN_RELEASE=${3:-} scripts/setup/debian.sh "$1" "$2" ||
    fail "cannot install $2: install it yourself, and name the other servers as arguments"
  touch "$1/installed"
}

# from_debian PACKAGE PATH_OF_THE_PROGRAM
from_debian() {
  unpack "$folder/$1" "$1"
  ln -sf "$folder/$1$2" "$folder/bin/"
}

# unless_in_system PROGRAM PACKAGE VERSION PROGRAM...
unless_in_system() {
  if [ -x "/usr/bin/$1" ]; then
    # Version managers put shell scripts before the system's programs.
    for program in "$1" "${@:4}"; do [ ! -x "/usr/bin/$program" ] || ln -sf "/usr/bin/$program" "$folder/bin/"; done
  else
    from_conda "$2" "$3" "$1" "${@:4}"
  fi
}

# other_version PACKAGE VERSION
other_version() {
  local version=$2
  if [ "$version" = newest ]; then
    version=$(micromamba search --json --channel conda-forge "$1" | sed -n 's/^ *"version": "\([0-9.]*\)".*/\1/p' |
      sort --version-sort | tail -n 1)
  fi
  path=$(CONDA_FOLDER=$folder scripts/setup/conda.sh "$1" "${version:?conda-forge lists no $1}"):$path
}

# from_other_debian RELEASE PACKAGE FOLDER_OF_THE_PROGRAM
from_other_debian() {
  unpack "$folder/$2-$1" "$2" "$1"
  path=$folder/$2-$1$3:$path
}

path=$folder/bin
for name in "${@:-${ALL[@]}}"; do
  case $name in
    postgres=?*) other_version postgresql "${name#*=}" ;;
    redis=?*) other_version redis-server "${name#*=}" ;;
    etcd=trixie | etcd=sid) from_other_debian "${name#*=}" etcd-server /usr/bin ;;
    nats=trixie | nats=sid) from_other_debian "${name#*=}" nats-server /usr/sbin ;;
    etcd=?*) other_version etcd "${name#*=}" ;;
    postgres) from_conda postgresql 17.10 postgres initdb psql pg_ctl pg_isready pg_basebackup ;;
    redis) from_conda redis-server 7.2.11 redis-server redis-cli ;;
    etcd) from_debian etcd-server /usr/bin/etcd ;;
    mariadb) from_debian mariadb-server-core /usr/sbin/mariadbd ;;
    mysql) from_conda mysql-server 9.6.0 mysqld ;;
    nats) from_debian nats-server /usr/sbin/nats-server ;;
    nginx) from_debian nginx /usr/sbin/nginx ;;
    go) from_conda go-nocgo 1.26.3 go ;;
    python) unless_in_system python3 python 3.11 ;;
    node) from_conda nodejs 26.10.0 node ;;
    java) unless_in_system java openjdk 17 javac ;;
    drivers)
      drivers=(asyncpg 0.32.0 pymysql 1.2.4 redis 8.2.1 async-timeout 5.0.1 pytest 9.2.0)
      # With SOURCE_DATE_EPOCH, bytecode is validated by hash instead of file time, so simulated runs do not recompile it.
      python=$(SOURCE_DATE_EPOCH=1 CARGO_TARGET_DIR=$folder scripts/setup/python.sh "${drivers[@]}")
      ln -sf "$python" "$folder/bin/python-with-drivers"
      ;;
    *)
      echo "error: there is no server or tool \`$name\`: choose from ${ALL[*]} mysql; the first three can have a version" >&2
      exit 2
      ;;
  esac
done
echo "$path"
