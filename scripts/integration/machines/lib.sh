# Helpers of the tests in this directory. DOCS is the directory of the manual.

fail() { echo "FAIL: $*" >&2; exit 1; }
step() { echo "== $* (${SECONDS}s)"; }

# block PAGE HEADING N prints the Nth code block of a section.
block() {
	awk -v heading="## $2" -v want="$3" '
		/^```/ { inside = !inside; count += inside && here; next }
		!inside && /^## / { here = $0 == heading }
		inside && here && count == want { print; found = 1 }
		END { exit !found }' "$DOCS/$1" || fail "$1 has no block $3 under $2"
}

# says TEXT COMMAND... succeeds if the command succeeds and prints the text.
says() {
	local text=$1
	shift
	printed=$("$@" 2>&1) && [[ $printed == *"$text"* ]]
}

# expect TEXT COMMAND... ends the test unless the command succeeds and prints the text.
expect() { says "$@" || fail "${*:2}: want '$1', got: $printed"; }

# await TEXT COMMAND... is like expect, but tries again for three minutes.
await() {
	local end=$((SECONDS + 180))
	until says "$@"; do
		((SECONDS < end)) || fail "${*:2}: want '$1', got: $printed"
		sleep 1
	done
}
