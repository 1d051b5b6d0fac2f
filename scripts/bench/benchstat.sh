#!/bin/sh
# Runs the benchmarks that stand beside the code, here and in the last release, in
# turns, and prints what benchstat makes of it. Information: nothing fails by it.
set -eu
cd "$(dirname "$0")/../.."
release=$(awk '/^[0-9]/ { commit = $2 } END { print commit }' scripts/release/releases.txt)
work=$(mktemp -d)
trap 'git worktree remove --force "$work/old"; rm -rf "$work"' EXIT
git worktree add --quiet --detach "$work/old" "$release"

packages="failover internal/state/crdt internal/telemetry quota routetable routetable/replica test/proxy"
both=
for pkg in $packages; do
	[ -d "$work/old/$pkg" ] || continue # it is new
	name=$(basename "$pkg") both="$both $(basename "$pkg")"
	go test -c -o "$work/new-$name.test" "./$pkg"
	(cd "$work/old" && go test -c -o "$work/old-$name.test" "./$pkg")
done
for round in 1 2 3 4 5 6; do
	for side in old new; do
		for name in $both; do
			"$work/$side-$name.test" -test.run '^$' -test.bench "${BENCH:-.}" -test.benchtime 50ms -test.benchmem >"$work/run.txt"
			sed "s|^pkg: .*|pkg: $name|" "$work/run.txt" >>"$work/$side.txt" # benchstat compares only within a package
		done
	done
done
go tool -modfile=tools.mod benchstat "$release=$work/old.txt" "now=$work/new.txt"
