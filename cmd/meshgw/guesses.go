package main

import (
	"strings"

	"github.com/spf13/cobra"
)

// addGuesses makes the error about an unknown command name the command that users of other tools mean by it. A guess
// with a space is a whole command line. Any other guess is a name in the same group as the command. Package cli knows
// the synonyms of verbs such as create and list.
func addGuesses(root *cobra.Command) {
	for path, guesses := range map[string]string{
		"agent":             "run, start, serve, server, up, proxy",
		"drain":             "stop, shutdown, down, leave",
		"reload":            "restart",
		"members":           "node, nodes, peers, cluster, mesh, ps",
		"remove":            "force-leave",
		"status":            "info, health, upstream, upstreams, services",
		"doctor":            "diagnose, debug",
		"requests":          "log, logs, tail",
		"top":               "stats, metrics, monitor",
		"cert":              "certificate, certificates, tls, ssl, acme",
		"tenant":            "customer, customers, consumer, consumers, user, users",
		"limits":            "ratelimit, rate-limit, quota, quotas",
		"ban":               "block",
		"ban remove":        "meshgw unban, meshgw unblock",
		"backup save":       "create, meshgw snapshot",
		"cache purge":       "clear, flush, invalidate",
		"cert status":       "list, ls, show",
		"cert forget":       "remove, delete, rm",
		"cert replace":      "renew",
		"keys install":      "add",
		"limits show":       "list, ls, status",
		"maintenance on":    "enable, start",
		"maintenance off":   "disable, stop",
		"endpoint drains":   "list, ls",
		"routes":            "config",
		"routes apply":      "add, create, put, set, update, import, load, meshgw deploy",
		"routes get":        "export, dump",
		"routes validate":   "check, lint, meshgw check, meshgw lint, meshgw test",
		"routes explain":    "match, test",
		"routes trial":      "canary, rollout",
		"tenant suspend":    "disable",
		"tenant resume":     "enable, unsuspend",
		"tenant key create": "meshgw apikey, meshgw api-key",
	} {
		cmd, rest, err := root.Find(strings.Fields(path))
		if err != nil || len(rest) > 0 {
			panic("there is no command " + path) // the table is wrong, so every test fails
		}
		cmd.SuggestFor = append(cmd.SuggestFor, strings.Split(guesses, ", ")...)
	}
}
