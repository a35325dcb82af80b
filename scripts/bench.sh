#!/usr/bin/env bash
# Compares the speed of tumult with that of other simulators, workload by workload, in one run. Figures are comparable
# only within the same run, so quote ratios.
#
# Usage: scripts/bench.sh [workload]
#
# Workloads: pingpong, timers, idle, seeds, stream; for unmodified programs tcp, http, turns. Without an argument, all
# of them run. Streams and unmodified programs are compared with turmoil, the others with madsim; turns has no
# counterpart and is compared with a fixed target. tests/costs/peers has the programs of these simulators.
#
# ROUNDS  number of alternating measurements of each side, of which the best counts (default: 3)
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/common/shell.sh
peers=${CARGO_TARGET_DIR:-target}/peers

built() { # package, bench
  cargo build --quiet --profile bench -p "$1" --bench "$2" --message-format=json | executable_of "$2"
}
wants() { [ -z "$only" ] || [[ " $* " == *" $only "* ]]; }
only=${1:-}
all=(pingpong timers idle seeds stream tcp http)
wants "${all[@]}" turns || fail "unknown workload \`$only\`: choose one of ${all[*]} turns"
native='' memory='' hosted=''
if wants pingpong timers idle seeds stream; then native=$(built tumult-sim budget); fi
if wants tcp http turns; then hosted=$(built tumult-programs speed); fi
if [ -z "$only" ]; then memory=$(built tumult-sim memory); fi

peer() { # simulator
  cargo build --quiet --locked --release --manifest-path tests/costs/peers/Cargo.toml --target-dir "$peers/$1" --features "$1"
}
if wants pingpong timers idle seeds; then RUSTFLAGS='--cfg madsim' peer madsim; fi
if wants stream tcp http; then peer turmoil; fi

rate() { awk 'NF > 1 { if ($(NF-1) > best) best = $(NF-1) } END { print best + 0 }'; }

row() { # workload, target; then ours and theirs, each a command and its arguments in one word
  local us='' them=''
  for _ in $(seq "${ROUNDS:-3}"); do
    us+=$($3)$'\n'
    them+=$($4)$'\n'
  done
  awk -v w="$1" -v a="$(rate <<<"$us")" -v b="$(rate <<<"$them")" -v t="$2" \
    'BEGIN { printf "%-12s%14.0f%14.0f%8.1f%9s\n", w, a, b, a / b, ">= " t }'
}

printf '%-12s%14s%14s%8s%9s\n' workload ours peer ratio target
for w in ${only:-${all[*]}}; do
  case $w in pingpong) target=10 ;; seeds) target=4 ;; stream | tcp) target=2 ;; *) target=2.5 ;; esac
  case $w in
    turns) continue ;;
    stream) row "$w" "$target" "$native $w" "$peers/turmoil/release/turmoil $w" ;;
    # Our TCP streams are compared with turmoil's datagrams, whose pingpong has messages of the same size.
    tcp) row "$w" "$target" "$hosted $w" "$peers/turmoil/release/turmoil pingpong" ;;
    http) row "$w" "$target" "$hosted $w" "$peers/turmoil/release/turmoil $w" ;;
    *) row "$w" "$target" "$native $w" "$peers/madsim/release/madsim $w" ;;
  esac
done

alone() { # title, target, command
  local us=''
  for _ in $(seq "${ROUNDS:-3}"); do us+=$($3)$'\n'; done
  awk -v w="$1" -v a="$(rate <<<"$us")" -v t="$2" 'BEGIN { printf "%-34s%14.0f%9s\n", w, a, t }'
}
if wants turns; then
  echo
  alone 'turns of hosted threads' '>= 2M' "$hosted turns"
  alone 'the same by futex, on one core' '>= 100k' "env TUMULT_HANDOVER=futex taskset -c 0 $hosted turns"
  alone 'hand-overs by lock and condition' '' "$hosted handed"
fi
[ -n "$only" ] && exit

compare() { # title, the two workloads, target of the ratio of their rates
  local a='' b=''
  for _ in $(seq "${ROUNDS:-3}"); do
    a+=$("$native" "$2")$'\n'
    b+=$("$native" "$3")$'\n'
  done
  awk -v w="$1" -v a="$(rate <<<"$a")" -v b="$(rate <<<"$b")" -v t="$4" \
    'BEGIN { printf "%-34s%14.0f%14.0f%8.2f%9s\n", w, a, b, a / b, t }'
}
echo
compare 'stream / only its copies and hash' stream copies ''
compare 'plain / recorded' pingpong recorded '<= 2'
compare 'an event of 16 / of 500 in mesh' mesh16 mesh500 '<= 1.5'
compare 'two jobs / one' seeds2 seeds '>= 1.8'
"$memory"
if command -v valgrind >/dev/null; then BUDGET=$native scripts/benchmarks/instructions.sh; fi
