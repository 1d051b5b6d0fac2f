#!/bin/sh
# Fails if an exported name of the package api is gone or has changed since the newest version in
# scripts/release/releases.txt. Names that this release has marked as deprecated may go.
set -eu
cd "$(dirname "$0")/../.."
release=$(awk '/^[0-9]/ { commit = $2 } END { print commit }' scripts/release/releases.txt)
git cat-file -e "$release^{commit}" 2>/dev/null || {
	echo "apidiff: commit $release is missing here: fetch the whole history (git fetch --unshallow)" >&2
	exit 1
}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git archive "$release" go.mod go.sum api | tar -x -C "$work" --exclude api/deprecated.go
GOBIN="$work" go install golang.org/x/exp/cmd/apidiff@v0.0.0-20261121134650-e1094eeca1b5
(cd "$work" && ./apidiff -w old.export ./api)
breaks=$("$work/apidiff" -incompatible "$work/old.export" ./api)
if [ -n "$breaks" ]; then
	printf 'apidiff: this breaks programs that use the package api of %s:\n%s\n' "$release" "$breaks" >&2
	exit 1
fi
