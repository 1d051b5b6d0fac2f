#!/bin/bash
# Compares a TCP route with HAProxy in TCP mode: the CPU time for small Redis commands, for short connections
# and for a bulk transfer, and the memory of an idle connection. Both proxies run with one thread and without an
# access log, and take turns.
# It needs Linux, haproxy, redis-server, and bin/meshgw from make build-gateway PGO=auto. PORT is the first of three
# free ports.
set -euo pipefail
redis=${PORT:-26379}
haproxy=$((redis + 1)) meshgw=$((redis + 2))
rounds=${ROUNDS:-5} idle=${IDLE:-5000}
dir=$(mktemp -d)
trap 'kill $(jobs -p); wait; rm -r "$dir"' EXIT
ulimit -n $((3 * idle + 1000))

cat >"$dir/haproxy.cfg" <<END
global
  nbthread 1
  maxconn $((idle + 100))
listen redis
  mode tcp
  bind 127.0.0.1:$haproxy
  timeout connect 5s
  timeout client 1h
  timeout server 1h
  server redis 127.0.0.1:$redis
END
cat >"$dir/routes.yaml" <<END
listeners: [{name: redis, address: "127.0.0.1:$meshgw", protocol: tcp}]
upstreams: [{name: redis, protocol: tcp, endpoints: ["tcp://127.0.0.1:$redis"]}]
routes: [{name: redis, listeners: [redis], upstream: redis}]
END
declare -A pid
redis-server --bind 127.0.0.1 --port "$redis" --save '' --maxclients $((2 * idle + 200)) --dir "$dir" >/dev/null &
haproxy -db -f "$dir/haproxy.cfg" &
pid[haproxy]=$!
GOMAXPROCS=1 "${MESHGW:-bin/meshgw}" agent --routes "$dir/routes.yaml" --data-dir "$dir/data" --access-log off \
	--http 127.0.0.1:0 --admin 127.0.0.1:0 --bind 127.0.0.1:0 --rpc 127.0.0.1:0 >"$dir/log" 2>&1 &
pid[meshgw]=$!
for port in "$haproxy" "$meshgw"; do
	for _ in $(seq 100); do
		[ "$(redis-cli -p "$port" ping 2>&1)" = PONG ] && break
		sleep 0.2
	done
done

cpu_ms() { awk '{ ns += $1 } END { printf "%d", ns / 1e6 }' /proc/"${pid[$1]}"/task/*/schedstat; }
rss_kib() { awk '/^VmRSS/ { print $2 }' /proc/"${pid[$1]}"/status; }

# compare NAME ARGUMENTS... runs redis-benchmark through each proxy.
compare() {
	local -A ms=([haproxy]=0 [meshgw]=0)
	for _ in $(seq "$rounds"); do
		for proxy in haproxy meshgw; do
			before=$(cpu_ms $proxy)
			redis-benchmark -q -p "${!proxy}" "${@:2}" >/dev/null
			ms[$proxy]=$((ms[$proxy] + $(cpu_ms $proxy) - before))
		done
	done
	echo "$1: HAProxy ${ms[haproxy]} ms, meshgw ${ms[meshgw]} ms of CPU time, $((100 * ms[meshgw] / ms[haproxy])) %"
}

for proxy in haproxy meshgw; do
	before=$(rss_kib $proxy)
	# The connections arrive in batches, so that the memory of the burst is reused.
	clients=()
	for _ in $(seq 20); do
		redis-benchmark -I -c $((idle / 20)) -p "${!proxy}" >/dev/null &
		clients+=($!)
		sleep 0.7
	done
	sleep 2
	echo "$proxy: $((($(rss_kib $proxy) - before) * 1024 / idle)) bytes for each idle connection"
	kill "${clients[@]}"
done
compare "small commands" -t get -n 20000 -c 50
compare "one command per connection" -t get -n 3000 -c 16 -k 0 2> >(grep -v '^WARNING: Keepalive disabled' >&2)
redis-benchmark -q -p "$redis" -t set -n 1 -c 1 -d 4000000 >/dev/null
compare "bulk transfer" -t get -n 100 -c 2
