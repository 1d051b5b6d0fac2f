#!/bin/sh
# Fails where exported Go names of the newest version in scripts/release/releases.txt are gone or
# changed: programs that import these packages must go on building. It fails for new
# packages outside internal/, too, since their names would be promised, and for new names
# outside api, routetable and internal/ that scripts/ci/apidiff.allow does not list.
set -eu
cd "$(dirname "$0")/../.."
release=$(awk '/^[0-9]/ { commit = $2 } END { print commit }' scripts/release/releases.txt)
version=$(awk '/^[0-9]/ { version = $1 } END { print version }' scripts/release/releases.txt)
git cat-file -e "$release^{commit}" 2>/dev/null || {
	echo "apidiff: commit $release is missing here: fetch the whole history (git fetch --unshallow)" >&2
	exit 1
}
work=$(mktemp -d)
trap 'git worktree remove --force "$work/old"; rm -rf "$work"' EXIT
git worktree add --quiet --detach "$work/old" "$release"

# apidiff identifies a type by its name and the path of its package, even if other programs cannot name the type.
# So if an internal type has moved, move it in the release too. Its fields are then compared as usual.
# Usage: move_type OLD_PACKAGE OLD_NAME NEW_PACKAGE NEW_NAME
move_type() {
	[ -d "$work/old/$1" ] || return 0
	mv "$work/old/$1" "$work/old/$3"
	gofmt -w -r "$2 -> $4" "$work/old/$3"
	find "$work/old" -name '*.go' -exec sed -i -E -e "s#/meshgw/$1\"#/meshgw/$3\"#" -e "s#\\b${1##*/}\\.$2\\b#${1##*/}.$4#g" {} +
}
move_type internal/apikey Label internal/credentials KeyLabel

GOBIN="$work" go install golang.org/x/exp/cmd/apidiff@v0.0.0-20261121134650-e1094eeca1b5

packages() { go list -f '{{if ne .Name "main"}}{{.ImportPath}}{{end}}' ./... | grep -v '/internal/' | sort; }
(cd "$work/old" && packages) >"$work/old.packages"
packages | comm -13 "$work/old.packages" - >"$work/added"
if [ -s "$work/added" ]; then
	echo "apidiff: put these new packages under internal/:" >&2
	cat "$work/added" >&2
	exit 1
fi

# It lists the internal packages that it leaves out; only a failure is worth reading.
apidiff() {
	"$work/apidiff" -m "$@" 2>"$work/log" || { cat "$work/log" >&2; exit 1; }
}
(cd "$work/old" && apidiff -w "$work/old.export" github.com/meshgw/meshgw)
apidiff -w "$work/new.export" github.com/meshgw/meshgw
# Nobody imports a program, so it may move to a module of its own.
(cd "$work/old" && go list -f '{{if eq .Name "main"}}- package {{.ImportPath}}: removed{{end}}' ./...) >"$work/moved"
apidiff -incompatible "$work/old.export" "$work/new.export" >"$work/changes"
grep -vxFf "$work/moved" "$work/changes" >"$work/breaks" || [ $? -eq 1 ]
if [ -s "$work/breaks" ]; then
	echo "apidiff: this breaks what version $version ($release) exports:" >&2
	cat "$work/breaks" >&2
	exit 1
fi

# apidiff prints an addition as "- ./node.(*Node).Name: added". It lists a new type, but not that type's methods and fields.
apidiff "$work/old.export" "$work/new.export" >"$work/all"
sed -n 's#^- \./\(.*\): added$#\1#p' "$work/all" | awk '!/^(api|routetable)\./' | sort >"$work/names"
awk '/^[^#]/ && NF > 1 { print $1 }' scripts/ci/apidiff.allow | sort >"$work/allowed"
comm -23 "$work/names" "$work/allowed" >"$work/unlisted"
if [ -s "$work/unlisted" ]; then
	echo "apidiff: every later release would have to keep these new names. Unexport them, move them under internal/," >&2
	echo "or list each with a reason in scripts/ci/apidiff.allow:" >&2
	cat "$work/unlisted" >&2
	exit 1
fi
comm -13 "$work/names" "$work/allowed" >"$work/stale"
if [ -s "$work/stale" ]; then
	echo "apidiff: remove these names from scripts/ci/apidiff.allow, because they are not new:" >&2
	cat "$work/stale" >&2
	exit 1
fi
