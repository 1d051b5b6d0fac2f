package ingress

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/check"
	"github.com/meshgw/meshgw/routetable/match"
)

// block reads a key that lists header values to block. The entries are joined into as few patterns as possible.
func (c *config) block(key, header string) {
	var patterns []string
	for entry := range strings.SplitSeq(c.value(key, ""), ",") {
		entry = strings.TrimSpace(entry)
		if entry == "" {
			continue
		}
		pattern, err := blockedPattern(entry)
		if err != nil {
			c.note(c.subject(key), Closed, fmt.Sprintf("%s: %v", entry, err))
			return
		}
		if last := len(patterns) - 1; last >= 0 && match.CheckRegex(patterns[last]+"|"+pattern) == "" {
			patterns[last] += "|" + pattern
		} else {
			patterns = append(patterns, pattern)
		}
	}
	for _, pattern := range patterns {
		c.blocked = append(c.blocked, routetable.NameValue{Name: header, ValueRegex: pattern})
	}
}

// blockedPattern translates one entry, which is written as in an nginx map: a text that is compared without regard to
// case, or a pattern after ~ or ~*.
func blockedPattern(entry string) (string, error) {
	if entry[0] == '"' || entry[0] == '\'' {
		word, _, ok := (&snippetParser{rest: entry}).next()
		if !ok {
			return "", errors.New("the quote is not closed")
		}
		entry = word
	}
	for _, operator := range []string{"~*", "~"} {
		if pattern, ok := strings.CutPrefix(entry, operator); ok {
			return valuePattern(operator, pattern)
		}
	}
	return valuePattern("~*", "^"+regexp.QuoteMeta(entry)+"$")
}

// valuePattern returns a pattern for the whole value of a header from a comparison with =, ~ or ~*.
func valuePattern(operator, operand string) (string, error) {
	var pattern string
	switch operator {
	case "=":
		pattern = regexp.QuoteMeta(operand)
	case "~":
		pattern = ".*(?:" + operand + ").*"
	case "~*":
		pattern = ".*(?i:" + operand + ").*"
	default:
		return "", fmt.Errorf("the operator %s is not supported", operator)
	}
	if why := match.CheckRegex(pattern); why != "" {
		return "", errors.New(why)
	}
	if matchesEmpty, _ := regexp.MatchString("^(?:"+pattern+")$", ""); matchesEmpty {
		return "", errors.New("a route cannot match the absence of a header")
	}
	return pattern, nil
}

// blocksPerRoute keeps a route below the 256 KiB of an object, even if each match has several long patterns.
const blocksPerRoute = 32

// addBlocks adds the routes that reject blocked clients at a host. The table compares paths before headers, so these
// routes repeat every match of the host with one more condition.
func (b *builder) addBlocks(s *server) {
	if len(b.config.blocked) == 0 {
		return
	}
	everything := routetable.Match{PathPrefix: "/"}
	served := map[string][]routetable.Match{s.owner().namespace: {everything}} // by namespace
	seen := map[string]bool{fmt.Sprint(everything): true}
	for _, r := range s.routes {
		for _, m := range r.Match {
			if key := fmt.Sprint(m); !seen[key] {
				served[r.share.namespace] = append(served[r.share.namespace], m)
				seen[key] = true
			}
		}
	}
	for namespace, all := range served {
		var blocked []routetable.Match
		for _, header := range b.config.blocked {
			blocked = append(blocked, with(all, requireHeader(header))...)
		}
		for i, matches := range slices.Collect(slices.Chunk(blocked, blocksPerRoute)) {
			kind := "blocked-" + strconv.Itoa(i)
			if namespace != s.owner().namespace {
				kind += "-" + namespace
			}
			r := b.hostRoute(s, kind)
			r.Match = matches
			r.Created = beforeIngresses(0)
			r.Respond = &routetable.Respond{Status: http.StatusForbidden}
			b.plan.AddRoute(namespace, r)
		}
	}
}

// requireHeader returns a function that adds a header condition to a match. A match can have only one condition for
// each header, so an existing condition is replaced.
func requireHeader(header routetable.NameValue) func(*routetable.Match) {
	return func(m *routetable.Match) {
		hasSameName := func(h routetable.NameValue) bool { return strings.EqualFold(h.Name, header.Name) }
		m.Headers = append(slices.DeleteFunc(m.Headers, hasSameName), header)
	}
}

// beforeIngresses returns a creation time with which a route wins against equally specific routes of Ingresses, and
// against routes with a higher place.
func beforeIngresses(place int) string {
	return time.Date(0, time.January, 1, 0, 0, place, 0, time.UTC).Format(time.RFC3339)
}

// condition is an if block of a snippet that responds to some requests.
type condition struct {
	require func(*routetable.Match)
	answer  routetable.Route
}

// runIf translates an if block that compares a header or the method, and responds. It returns false for other blocks.
func (t *translation) runIf(d directive) bool {
	words := slices.Clone(d.args)
	if len(words) < 3 {
		return false
	}
	last := len(words) - 1
	words[0] = strings.TrimPrefix(words[0], "(")
	words[last] = strings.TrimSuffix(words[last], ")")
	words = slices.DeleteFunc(words, func(w string) bool { return w == "" })
	if len(words) != 3 {
		return false
	}
	variable := words[0]
	operator := words[1]
	operand := words[2]
	var require func(*routetable.Match)
	header, isHeader := strings.CutPrefix(variable, "$http_")
	comparesWithVariable := operator == "=" && strings.Contains(operand, "$")
	isMethod := check.IsToken(operand) && operand == strings.ToUpper(operand)
	if isHeader && header != "host" && !comparesWithVariable {
		pattern, err := valuePattern(operator, operand)
		if err != nil || !check.IsToken(header) {
			return false
		}
		require = requireHeader(routetable.NameValue{Name: strings.ReplaceAll(header, "_", "-"), ValueRegex: pattern})
	} else if variable == "$request_method" && operator == "=" && isMethod {
		require = func(m *routetable.Match) { m.Methods = []string{operand} }
	}
	block := *t
	block.route.Respond = nil
	block.route.Redirect = nil
	if require == nil || !block.runLocation(d.block) || block.isUnchanged {
		return false
	}
	t.conditions = append(t.conditions, condition{require, block.answered()})
	return true
}

// addConditions adds a route for each if block, which takes some of the requests of r.
func (t *translation) addConditions(kind string, r *routetable.Route) {
	for i, c := range t.conditions {
		answer := c.answer
		answer.Listeners = r.Listeners
		answer.Match = with(r.Match, c.require)
		answer.Created = beforeIngresses(1 + i)
		t.addValid(subKind(kind, "if-"+strconv.Itoa(i)), answer)
	}
}
