// Package oldernodes recovers facts from the messages of older nodes, which do not send these facts as codes.
// Released messages cannot change, so searching them is safe here. Other code passes facts, and must not search a message.
// Package api imports nothing from the project, so it has its own file oldernodes.go for the errors of admin calls.
package oldernodes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
)

// AddCodes fills in the codes that the report of an older node lacks.
func AddCodes(pending []api.Pending, drift []api.DriftNode) {
	for i, p := range pending {
		if p.Code == "" {
			pending[i].Code = pendingCode(p)
		}
	}
	for i, lag := range drift {
		if lag.Code == "" {
			drift[i].Code = driftCode(lag.Reason)
		}
	}
}

func pendingCode(p api.Pending) string {
	switch {
	case p.Kind == "file":
		return fileCode(p.Reason)
	case p.Kind == "version":
		return api.PendingSetAside
	case p.Kind == "listener" && strings.Contains(p.Reason, "address already in use"):
		return api.PendingAddressInUse
	case strings.HasPrefix(p.Reason, "no node has a listener"):
		return api.PendingNoListener
	}
	return api.PendingHeldBack
}

func fileCode(reason string) string {
	switch {
	case strings.Contains(reason, "`meshgw routes diff"):
		return api.PendingFileDiffers
	case strings.Contains(reason, "removed from the file but not deleted"):
		return api.PendingNotDeleted
	case strings.Contains(reason, "until all nodes can serve it"):
		return api.PendingAwaitsNodes
	case strings.Contains(reason, "trial "):
		return api.PendingOnTrial
	}
	return api.PendingFileInvalid
}

func driftCode(reason string) string {
	switch {
	case reason == "not received yet":
		return api.DriftNotReceived
	case strings.HasPrefix(reason, "unreachable since "):
		return api.DriftUnreachable
	}
	return api.DriftNotServed
}

// UnreachableSince returns when a node that is behind became unreachable, or zero if it is reachable. Nodes of 0.8.0 and
// earlier send that time only in the reason.
func UnreachableSince(lag api.DriftNode) time.Time {
	text, isUnreachable := strings.CutPrefix(lag.Reason, "unreachable since ")
	if !lag.UnreachableSince.IsZero() || !isUnreachable {
		return lag.UnreachableSince
	}
	since, _ := time.Parse(time.RFC3339, text) // zero if the text is malformed
	return since
}

// BlamedChange returns the change that a finding blames, as in 12@eu-1, or an empty string if it blames none.
func BlamedChange(f api.Finding) string {
	rest, blames := strings.CutPrefix(f.What, "since version ")
	if f.Code != "" || !blames {
		return f.Change
	}
	change, _, _ := strings.Cut(rest, ",")
	return change
}

// BlamesFirstVersion reports whether an older node blames the first version of the route table, which cannot be undone.
func BlamesFirstVersion(undo string) bool { return undo == "meshgw routes history" }

// RelayedFailureCode returns the api.Unanswered.Code for the error of a call that a node of 0.8.0 or earlier has relayed.
func RelayedFailureCode(failure string) string {
	switch {
	case strings.HasSuffix(failure, "deadline exceeded"), strings.HasSuffix(failure, "i/o timeout"):
		return api.UnansweredTimeout
	case strings.Contains(failure, "certificate has expired"), strings.HasSuffix(failure, "expired certificate"):
		return api.UnansweredCertificateExpired
	}
	return ""
}

// RepeatsBadSettings reports whether an error of a node's last reload only repeats one of the mistakes in its settings.
// Nodes of 0.8.0 and earlier report a broken keyring in both lists.
func RepeatsBadSettings(reloadError string, badSettings []string) bool {
	return slices.ContainsFunc(badSettings, func(bad string) bool {
		_, cause, _ := strings.Cut(bad, ": ")
		return cause != "" && strings.HasSuffix(reloadError, cause)
	})
}

// LacksService reports whether a node did not answer a call because its release does not have the service.
func LacksService(failure, service string) bool {
	return strings.Contains(failure, fmt.Sprintf("no service %q", service))
}

// LacksSetting reports whether a node's problem with the route table is a setting that its release does not know.
func LacksSetting(problem string) bool { return strings.HasPrefix(problem, "older binary: setting/") }

// LacksKeys reports whether a node has rejected a route file for keys that its release does not know.
func LacksKeys(p *api.Problem) bool {
	return slices.ContainsFunc(
		p.Errors,
		func(m api.Mistake) bool { return strings.HasPrefix(m.Detail, "unknown key ") },
	)
}
