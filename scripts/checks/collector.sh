#!/usr/bin/env bash
# Tests that the data of `cargo tumult export` passes through a real OpenTelemetry collector, by gRPC and by HTTP.
# The collector is Rotel, whose Python package contains the executable.
# The arguments are passed to cargo, for example to build other packages in the same step.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

python=$(scripts/setup/python.sh rotel 0.0.1a15)
collector=$("$python" -c 'import pathlib, rotel; print(pathlib.Path(rotel.__file__).parent / "rotel-agent")')
TUMULT_TEST_COLLECTOR=$collector cargo test --quiet "$@" -p tumult-otlp --test export -- --ignored --nocapture collector
