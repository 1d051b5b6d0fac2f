package certificates

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/miekg/dns"
)

const (
	// maxAliases limits the length of a chain of CNAME records.
	maxAliases = 8
	// aliasTimeout limits the wait for the answer of one resolver.
	aliasTimeout = 2 * time.Second
)

// systemAlias asks the resolvers of the system where a CNAME record leads; empty = name has none.
// The resolver of Go does not say it if nothing is there yet, as before a TXT record is made.
func systemAlias(ctx context.Context, name string) (string, error) {
	resolvers, err := systemResolvers()
	if err != nil {
		return "", err
	}
	return aliasAt(ctx, resolvers, name)
}

// A resolver asks DNS for a name's records of the given type.
type resolver func(ctx context.Context, name string, kind uint16) (*dns.Msg, error)

// systemAnswer is the resolver that asks the system's name servers.
func systemAnswer(ctx context.Context, name string, kind uint16) (*dns.Msg, error) {
	resolvers, err := systemResolvers()
	if err != nil {
		return nil, err
	}
	return answerAt(ctx, resolvers, name, kind)
}

func systemResolvers() ([]string, error) {
	system, err := dns.ClientConfigFromFile("/etc/resolv.conf")
	if err != nil {
		return nil, fmt.Errorf("find the resolvers of the system: %w", err)
	}
	for i, server := range system.Servers {
		system.Servers[i] = net.JoinHostPort(server, system.Port)
	}
	return system.Servers, nil
}

// aliasAt is like systemAlias, with the given resolvers.
func aliasAt(ctx context.Context, resolvers []string, name string) (string, error) {
	answer, err := answerAt(ctx, resolvers, name, dns.TypeCNAME)
	if err != nil {
		return "", err
	}
	return aliasIn(answer, name), nil
}

// answerAt returns the answer of the first resolver that has one.
func answerAt(ctx context.Context, resolvers []string, name string, kind uint16) (answer *dns.Msg, err error) {
	err = errors.New("there is none")
	client := dns.Client{Timeout: aliasTimeout}
	for _, resolver := range resolvers {
		answer, _, err = client.ExchangeContext(ctx, new(dns.Msg).SetQuestion(name, kind), resolver)
		if err == nil && answer.Rcode != dns.RcodeSuccess && answer.Rcode != dns.RcodeNameError {
			err = errors.New(dns.RcodeToString[answer.Rcode])
		}
		if err == nil {
			return answer, nil
		}
	}
	return nil, fmt.Errorf("ask the resolvers of the system for %s: %w", name, err)
}

// aliasIn returns where an answer says that a CNAME record of name leads; empty if it has none.
func aliasIn(answer *dns.Msg, name string) string {
	for _, record := range answer.Answer {
		if alias, ok := record.(*dns.CNAME); ok && dns.CanonicalName(alias.Hdr.Name) == dns.CanonicalName(name) {
			return dns.CanonicalName(alias.Target)
		}
	}
	return ""
}

// follow calls alias for name, then for where that leads, and so on. It returns the last name.
func follow(
	ctx context.Context,
	name string,
	alias func(ctx context.Context, name string) (string, error),
) (string, error) {
	at := name
	for range maxAliases {
		next, err := alias(ctx, at)
		if err != nil || next == "" {
			return at, err
		}
		at = next
	}
	return "", fmt.Errorf("the CNAME records of %s do not end", name)
}

// comesFromWildcard reports whether a wildcard has led the record to another name. Such a CNAME record is meant for
// visitors, and the CA may not see it or its target. A TXT record at the challenge's own name wins over the wildcard.
func comesFromWildcard(
	ctx context.Context,
	r txtRecord,
	alias func(ctx context.Context, name string) (string, error),
) bool {
	if r.at == r.name {
		return false
	}
	target, err := follow(ctx, wildcardOver(r.name), alias)
	return err == nil && target == r.at
}
