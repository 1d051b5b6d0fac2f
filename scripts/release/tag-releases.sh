#!/bin/sh
# Creates a Git tag for each release in scripts/release/releases.txt that has none. It changes nothing if a
# commit is missing or an existing tag points to another commit. It does not push.
# The tags are lightweight, so that every clone creates the same tags and can still fetch them.
set -eu
cd "$(dirname "$0")/../.."
releases=$(awk '/^[0-9]/ { print "v" $1, $2 }' scripts/release/releases.txt)

echo "$releases" | while read -r tag commit; do
	want=$(git rev-parse --quiet --verify "$commit^{commit}") || {
		echo "commit $commit of $tag is missing: fetch the whole history (git fetch --unshallow)" >&2
		exit 1
	}
	if got=$(git rev-parse --quiet --verify "refs/tags/$tag^{commit}") && [ "$got" != "$want" ]; then
		echo "the tag $tag points to $got, but scripts/release/releases.txt lists $commit" >&2
		exit 1
	fi
done

echo "$releases" | while read -r tag commit; do
	if ! git rev-parse --quiet --verify "refs/tags/$tag" >/dev/null; then
		git tag --no-sign "$tag" "$commit"
		echo "created $tag; publish it with: git push origin $tag"
	fi
done
