#!/bin/sh
# Fails if none of the five programs reaches a function. The methods of the package api are exempt, because other
# programs call them. The programs are analysed for Linux, so the result is the same on every machine.
set -eu
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
go build -modfile=tools.mod -o "$work/deadcode" golang.org/x/tools/cmd/deadcode
GOOS=linux GOARCH=amd64 "$work/deadcode" ./cmd/meshgw ./cmd/meshgw-* >"$work/found"
if grep -vE '^api/[^/]+: unreachable func: [[:alnum:]]+\.' "$work/found" >&2; then
	echo "deadcode: no program reaches these functions: delete them, or move them into the tests that use them" >&2
	exit 1
fi
