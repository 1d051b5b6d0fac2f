#!/bin/sh
# Pushes the images and the Helm chart in dist/ to a container registry.
#
#   scripts/release/publish.sh VERSION ghcr.io/OWNER
#
# It needs skopeo and helm, both logged in to the registry. A version without a suffix such as
# -rc.1 also gets the tag latest.
set -eu
cd "$(dirname "$0")/../.."
version=${1:?usage: scripts/release/publish.sh VERSION REGISTRY}
registry=${2:?usage: scripts/release/publish.sh VERSION REGISTRY}
chart=dist/meshgw-$version.tgz
[ -f "$chart" ] || {
	echo "publish: dist/ has no files of version $version: run make dist on a commit with that version" >&2
	exit 1
}

tags="$version latest"
case $version in *-*) tags=$version ;; esac
for archive in dist/*_"$version"_image.tar; do
	program=$(basename "$archive" "_${version}_image.tar")
	for tag in $tags; do
		skopeo copy --all "oci-archive:$archive" "docker://$registry/$program:$tag"
	done
done
helm push "$chart" "oci://$registry/charts"
