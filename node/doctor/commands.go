package doctor

import (
	"cmp"
	"strings"

	"github.com/meshgw/meshgw/api"
)

// Commands that findings suggest. Each can be run as printed, with programs that nodes
// usually have: meshgw, iproute2 and curl.
const (
	showStatus    = "meshgw status"
	showDrift     = "meshgw status --drift"
	showHistory   = "meshgw routes history"
	showTable     = "meshgw routes get"
	showTrial     = "meshgw routes trial show"
	fixListeners  = "meshgw routes get # save it, correct the listeners of the route, then: meshgw routes apply FILE"
	fixRegion     = "meshgw routes get # save it, correct the region, then: meshgw routes apply FILE; or start a node with that --region"
	fixSecret     = "meshgw secret list # then write the right content: meshgw secret put NAME FILE"
	showLimits    = "meshgw limits show"
	showTop       = "meshgw top"
	showErrors    = "meshgw top --sort errors"
	showKeys      = "meshgw keys list"
	rotateKeys    = "meshgw keys rotate"
	exportKeys    = "meshgw keys export --help # put the keys into the initial keyring, or into its Kubernetes Secret"
	reloadFiles   = "meshgw reload"
	helpMeshCert  = "meshgw cert node --help"
	helpMeshCA    = "meshgw cert ca --help"
	helpJoin      = "meshgw join --help"
	awaitRenewal  = "meshgw doctor # after you have fixed the cause, which the node logs; the node tries again every minute"
	helpAgent     = "meshgw agent --help"
	fixSeeds      = "meshgw agent --help # start the node again, with --join and the address of a running node"
	showSockets   = "ss -s"
	showListeners = "ss -lntu"
	showClock     = "date -u"
)

func showUpstream(name string) string  { return "meshgw status --upstream " + shellQuote(name) }
func checkFile(file string) string     { return "meshgw routes validate " + shellQuote(file) }
func diffFile(file string) string      { return "meshgw routes diff " + shellQuote(file) }
func showRoute(host string) string     { return "ip route get " + shellQuote(host) }
func showMount(dir string) string      { return "findmnt -T " + shellQuote(dir) }
func showDisk(dir string) string       { return "df -h " + shellQuote(dir) }
func trace(requestID string) string    { return "meshgw trace " + shellQuote(requestID) }
func undrain(node string) string       { return "meshgw undrain " + shellQuote(node) }
func undoChange(version string) string { return "meshgw routes undo " + shellQuote(version) }

// listRequests returns the command that lists the requests matching f. It ignores the filters that no finding uses.
func listRequests(f api.RequestFilter) string {
	words := []string{"meshgw", "requests"}
	flags := [][2]string{{"route", f.Route}, {"upstream", f.Upstream}, {"status", f.Status}, {"error", f.Error}}
	for _, flag := range flags {
		if flag[1] != "" {
			words = append(words, "--"+flag[0], shellQuote(flag[1]))
		}
	}
	if f.SlowerThan > 0 {
		words = append(words, "--slower-than", f.SlowerThan.String())
	}
	return strings.Join(words, " ")
}

func undrainRegion(scope api.RegionScope) string {
	command := "meshgw region undrain " + shellQuote(scope.Region)
	if scope.Upstream != "" {
		command += " --upstream " + shellQuote(scope.Upstream)
	}
	return command
}

// removeMember is for machines that are gone for good, so its comment names the alternative.
func removeMember(node string) string {
	return "meshgw remove " + shellQuote(node) + " # only if it will not come back; otherwise start it again"
}

// removeUnreachable is for a node that may still be running, so its comment names the condition.
func removeUnreachable(node string) string {
	return "meshgw remove " + shellQuote(node) + " # only if its machine is gone for good"
}

// revokeMember is for a revocation that was interrupted, so its comment names the condition.
func revokeMember(node string) string {
	return "meshgw remove " + shellQuote(node) + " --revoke # unless that command is still running"
}

// removeSet is for a region that was closed, so its comment names the alternative.
func removeSet(name, region string) string {
	return "meshgw endpoint-set remove " + shellQuote(name) + " --region " + shellQuote(region) +
		" # only if the region will never have nodes again"
}

// testEndpoint sends a request to an endpoint without the gateway. Certificates are not
// verified, because curl does not know the CA of the upstream.
func testEndpoint(url string) string {
	if socket, ok := strings.CutPrefix(url, "unix:"); ok {
		path := shellQuote(strings.TrimPrefix(socket, "//"))
		return "curl -i --max-time 5 --unix-socket " + path + " http://localhost/"
	}
	if scheme, address, _ := strings.Cut(url, "://"); scheme == "tcp" || scheme == "tls" {
		return "curl -v --max-time 5 " + shellQuote("telnet://"+address)
	}
	if strings.HasPrefix(url, "https:") {
		return "curl -ik --max-time 5 " + shellQuote(url)
	}
	return "curl -i --max-time 5 " + shellQuote(url)
}

// replaceTable is for a table that has ended the process of a node.
func replaceTable(node string) string {
	return showHistory + " # revert it with meshgw routes rollback, or try it again on " + node + " with meshgw routes retry"
}

// restart returns the command that restarts a node. If how is empty, it assumes systemd.
func restart(node, how string) string {
	next := onNode(node, cmp.Or(how, "systemctl restart meshgw"))
	if strings.HasPrefix(how, "kill ") {
		next += ", then start it again as before"
	}
	return next
}

// onNode adds a shell comment with the node on which to run the command.
func onNode(node, command string) string { return command + " # on " + node }

// shellQuote quotes text for a shell if necessary. Some of it comes from clients, such as
// request ids.
func shellQuote(text string) string {
	plain := func(r rune) bool {
		return (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9') ||
			strings.ContainsRune("-_.:/@%+,=", r)
	}
	if text != "" && strings.TrimFunc(text, plain) == "" && !strings.HasPrefix(text, "-") {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
