#!/bin/sh
# Prints the path of the nginx that make bench measures. The nginx of conda-forge is much newer than Debian's,
# so the script installs it below bin/ if micromamba is available.
set -eu
cd "$(dirname "$0")/../.."
if command -v micromamba >/dev/null; then
	[ -x bin/nginx/sbin/nginx ] || micromamba create -qy -p "$PWD/bin/nginx" -c conda-forge nginx >&2
	echo "$PWD/bin/nginx/sbin/nginx"
else
	echo "newest-nginx: using the system's nginx; install micromamba to measure a newer version: https://mamba.readthedocs.io" >&2
	scripts/ci/install-tools.sh nginx:nginx-light >&2
	command -v nginx
fi
