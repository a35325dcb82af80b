#!/usr/bin/env bash
# Tests that DuckDB, from its Python package, opens the data set of `cargo tumult query` and returns the same rows.
# The arguments are passed to cargo, for example to build other packages in the same step.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

python=$(scripts/setup/python.sh duckdb 2.0.0)
TUMULT_TEST_PYTHON=$python cargo test --quiet "$@" -p tumult-query --test query -- --ignored duckdb
