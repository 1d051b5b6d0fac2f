#!/bin/sh
# Runs every fuzz target of the module for FUZZTIME each (default 30s), or so many
# inputs. Packages are built once; what a target finds lands in its package's testdata.
# With FUZZSEED, inputs are the same in every run, and coverage does not guide them.
# Guidance does little for a few inputs, and it would compile every package once more.
set -eu
cd "$(dirname "$0")/../.."
bin=$(mktemp -d)
trap 'rm -rf "$bin"' EXIT
cache=$(go env GOCACHE)/fuzz
guided=-fuzz=.
if [ -n "${FUZZSEED:-}" ]; then
	export GODEBUG="fuzzseed=$FUZZSEED"
	cache=$bin/cache # without what earlier runs found
	guided=
fi

# Before Go 1.27, the end of FUZZTIME is sometimes reported as a failure (go.dev/issue/75804).
# A real finding replaces this message, and the messages of a test begin with a file name.
only_ran_out_of_time() {
	grep -qx '    context deadline exceeded' "$bin/output"
}

failed=
go list -f '{{.ImportPath}} {{.Dir}}' ./... >"$bin/packages"
while read -r pkg dir <&3; do
	grep -qs '^func Fuzz' "$dir"/*_test.go || continue
	go test -c -vet=off -ldflags '-s -w' $guided -o "$bin/fuzz.test" "$pkg"
	for target in $(cd "$dir" && "$bin/fuzz.test" -test.list '^Fuzz'); do
		echo "fuzz $pkg $target"
		(cd "$dir" && "$bin/fuzz.test" -test.run '^$' -test.fuzz "^$target\$" -test.fuzztime "${FUZZTIME:-30s}" \
			-test.fuzzminimizetime 1x ${FUZZSEED:+-test.parallel 1} \
			-test.fuzzcachedir "$cache/$pkg") >"$bin/output" 2>&1 || only_ran_out_of_time || failed="$failed $pkg.$target"
		cat "$bin/output"
	done
done 3<"$bin/packages"
if [ -n "$failed" ]; then
	echo "these fuzz targets failed:$failed" >&2
	exit 1
fi
