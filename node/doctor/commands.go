package doctor

import (
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/printable"
)

// Commands that the doctor's own findings suggest. Each can be run as printed, with programs that nodes
// usually have: meshgw, iproute2 and curl.
const (
	showStatus    = "meshgw status"
	showDrift     = "meshgw status --drift"
	showHistory   = "meshgw routes history"
	showTable     = "meshgw routes get"
	showTrial     = "meshgw routes trial show"
	fixListeners  = "meshgw routes get # save it, correct the listeners of the route, then: meshgw routes apply FILE"
	fixGuard      = "meshgw routes get # save it, correct the route, then: meshgw routes apply FILE"
	fixArea       = "meshgw routes get # save it, correct the area, then: meshgw routes apply FILE"
	showLimits    = "meshgw limits show"
	showTop       = "meshgw top"
	showErrors    = "meshgw top --sort errors"
	showKeys      = "meshgw keys list"
	rotateKeys    = "meshgw keys rotate"
	reloadFiles   = "meshgw reload"
	helpMeshCert  = "meshgw cert node --help"
	helpMeshCA    = "meshgw cert ca --help"
	helpJoin      = "meshgw join --help"
	helpAgent     = "meshgw agent --help"
	showSockets   = "ss -s"
	showListeners = "ss -lntu"
	showClock     = "date -u"
)

// AwaitRenewal is the next step for a node that cannot renew its mesh certificate.
const AwaitRenewal = "meshgw doctor # after you have fixed the cause, which the node logs; the node tries again every minute"

func showUpstream(name string) string { return "meshgw status --upstream " + printable.ShellWord(name) }

func checkFile(file string) string     { return "meshgw routes validate " + printable.ShellWord(file) }
func diffFile(file string) string      { return "meshgw routes diff " + printable.ShellWord(file) }
func showRoute(host string) string     { return "ip route get " + printable.ShellWord(host) }
func trace(requestID string) string    { return "meshgw trace " + printable.ShellWord(requestID) }
func undoChange(version string) string { return "meshgw routes undo " + printable.ShellWord(version) }

// listRequests returns the command that lists the requests matching f. It ignores the filters that no finding uses.
func listRequests(f api.RequestFilter) string {
	words := []string{"meshgw", "requests"}
	flags := [][2]string{{"route", f.Route}, {"upstream", f.Upstream}, {"status", f.Status}, {"error", f.Error}}
	for _, flag := range flags {
		if flag[1] != "" {
			words = append(words, "--"+flag[0], printable.ShellWord(flag[1]))
		}
	}
	if f.SlowerThan > 0 {
		words = append(words, "--slower-than", f.SlowerThan.String())
	}
	return strings.Join(words, " ")
}

func undrainRegion(scope api.RegionScope) string {
	command := "meshgw region undrain " + printable.ShellWord(scope.Region)
	if scope.Upstream != "" {
		command += " --upstream " + printable.ShellWord(scope.Upstream)
	}
	return command
}

// removeMember is for machines that are gone for good, so its comment names the alternative.
func removeMember(node string) string {
	return "meshgw remove " + printable.ShellWord(node) + " # only if it will not come back; otherwise start it again"
}

// removeUnreachable is for a node that may still be running, so its comment names the condition.
func removeUnreachable(node string) string {
	return "meshgw remove " + printable.ShellWord(node) + " # only if its machine is gone for good"
}

// testEndpoint sends a request to an endpoint without the gateway. Certificates are not
// verified, because curl does not know the CA of the upstream.
func testEndpoint(url string) string {
	if socket, ok := strings.CutPrefix(url, "unix:"); ok {
		path := printable.ShellWord(strings.TrimPrefix(socket, "//"))
		return "curl -i --max-time 5 --unix-socket " + path + " http://localhost/"
	}
	if scheme, address, _ := strings.Cut(url, "://"); scheme == "tcp" || scheme == "tls" {
		return "curl -v --max-time 5 " + printable.ShellWord("telnet://"+address)
	}
	if strings.HasPrefix(url, "https:") {
		return "curl -ik --max-time 5 " + printable.ShellWord(url)
	}
	return "curl -i --max-time 5 " + printable.ShellWord(url)
}

// replaceTable is for a table that has ended the process of a node.
func replaceTable(node string) string {
	return showHistory + " # revert it with meshgw routes rollback, or try it again on " + node + " with meshgw routes retry"
}

// OnNode adds a shell comment with the node on which to run the command.
func OnNode(node, command string) string { return command + " # on " + node }
