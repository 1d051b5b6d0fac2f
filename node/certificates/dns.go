package certificates

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/mholt/acmez/v3/acme"
	"github.com/miekg/dns"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/text/textfile"
)

// dnsSolver implements acmez.Solver for DNS-01 challenges: a TXT record proves who has a name.
// That works for wildcards, and if the authority cannot reach the nodes.
type dnsSolver struct {
	records txtRecords
	// wait is how long a record takes to reach all name servers.
	wait time.Duration
	log  zerolog.Logger

	mu    sync.Mutex // guards the field below
	added map[string]txtRecord
}

// txtRecord is the record for a challenge. Names end with a dot.
type txtRecord struct {
	// name is the name that the CA looks up.
	name string
	// at is the target of name's CNAME record, or name itself if it has none.
	at    string
	value string
}

// txtRecords changes TXT records of DNS zones.
type txtRecords interface {
	locate(ctx context.Context, name string) (at string, err error)
	add(ctx context.Context, r txtRecord) error
	remove(ctx context.Context, r txtRecord) error
}

const cleanUpTimeout = 5 * time.Second // a node that stops waits for it

// Prefixes of the setting --acme-dns.
const (
	ExecDNS   = "exec:"    // followed by a command
	UpdateDNS = "rfc2136:" // followed by the address of a name server
)

// newDNSSolver returns a solver for the setting --acme-dns. keyFile is empty or has the TSIG key
// for updates, or the token for Cloudflare.
func newDNSSolver(setting, keyFile string, wait time.Duration) (*dnsSolver, error) {
	if setting == cloudflareDNS {
		return newCloudflareSolver(keyFile, wait)
	}
	if command, ok := strings.CutPrefix(setting, ExecDNS); ok {
		path, err := exec.LookPath(command)
		if err != nil {
			return nil, fmt.Errorf("find the command for DNS records: %w", err)
		}
		return &dnsSolver{
			records: &dnsCommand{path: path, alias: systemAlias},
			wait:    wait,
			added:   map[string]txtRecord{},
		}, nil
	}
	update := &dnsUpdate{server: strings.TrimPrefix(setting, UpdateDNS), alias: systemAlias}
	if _, _, err := net.SplitHostPort(update.server); err != nil {
		update.server = net.JoinHostPort(update.server, "53")
	}
	if keyFile != "" {
		data, err := os.ReadFile(keyFile)
		if err == nil {
			update.key, err = parseTSIGKey(data)
		}
		if err != nil {
			return nil, fmt.Errorf("read the key for DNS updates %s: %w", keyFile, err)
		}
	}
	return &dnsSolver{records: update, wait: wait, added: map[string]txtRecord{}}, nil
}

// Present implements acmez.Solver.
func (s *dnsSolver) Present(ctx context.Context, c acme.Challenge) error {
	r := txtRecord{name: dns.Fqdn(c.DNS01TXTRecordName()), value: c.DNS01KeyAuthorization()}
	var err error
	r.at, err = s.records.locate(ctx, r.name)
	if err == nil {
		err = s.add(ctx, r)
	}
	update, isUpdate := s.records.(*dnsUpdate)
	hasFailedAtAlias := err != nil && r.at != r.name
	if isUpdate && hasFailedAtAlias && update.isUnderWildcard(ctx, r.name) {
		r.at = r.name // the wildcard is meant for visitors, and a record at the name itself wins over it
		return s.add(ctx, r)
	}
	return err
}

// add makes a record, and remembers it for CleanUp.
func (s *dnsSolver) add(ctx context.Context, r txtRecord) error {
	s.mu.Lock()
	s.added[r.value] = r
	s.mu.Unlock()
	return s.records.add(ctx, r)
}

// Wait implements acmez.Waiter.
func (s *dnsSolver) Wait(ctx context.Context, _ acme.Challenge) error {
	loop.Pause(ctx, s.wait)
	return ctx.Err()
}

// CleanUp implements acmez.Solver. The record goes even if the order was interrupted.
func (s *dnsSolver) CleanUp(ctx context.Context, c acme.Challenge) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpTimeout)
	defer cancel()
	s.mu.Lock()
	r, ok := s.added[c.DNS01KeyAuthorization()]
	delete(s.added, r.value)
	s.mu.Unlock()
	if !ok {
		return nil
	}
	err := s.records.remove(ctx, r)
	if err != nil { // acmez ignores it
		s.log.Warn().Err(err).Str("name", c.Identifier.Value).Msg("could not delete the TXT record of a challenge")
	}
	return err
}

// dnsCommand runs the operator's program with three arguments: "present" or "cleanup", the record's name, and its
// value. The program exits when the name servers have the record.
type dnsCommand struct {
	path string
	// alias returns the target of a name's CNAME record, or the empty string if it has none.
	alias func(ctx context.Context, name string) (string, error)
}

// recordVariable tells the command where CNAME records lead. The arguments don't, because commands may know
// the names that authorities ask for.
const recordVariable = "MESHGW_DNS_RECORD"

func (d *dnsCommand) locate(ctx context.Context, name string) (string, error) {
	at, err := follow(ctx, name, d.alias)
	if err != nil {
		return name, nil // the command may need no help
	}
	return at, nil
}

func (d *dnsCommand) add(ctx context.Context, r txtRecord) error { return d.run(ctx, "present", r) }

func (d *dnsCommand) remove(ctx context.Context, r txtRecord) error { return d.run(ctx, "cleanup", r) }

func (d *dnsCommand) run(ctx context.Context, action string, r txtRecord) error {
	command := exec.CommandContext(ctx, d.path, action, r.name, r.value)
	command.Env = append(os.Environ(), recordVariable+"="+r.at)
	command.WaitDelay = time.Second
	output, err := command.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", d.path, action, err, strings.TrimSpace(string(output)))
	}
	return nil
}

// dnsUpdate changes records by dynamic updates (RFC 2136).
type dnsUpdate struct {
	server string // host:port
	key    tsigKey
	alias  func(ctx context.Context, name string) (string, error) // asked about names of which server has no zone
}

// tsigKey signs updates (RFC 8945). The zero value signs nothing.
type tsigKey struct{ name, algorithm, secret string }

// parseTSIGKey reads a key as tsig-keygen writes it and nsupdate -k reads it.
func parseTSIGKey(data []byte) (k tsigKey, err error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return k, err
	}
	words := strings.FieldsFunc(string(text), func(r rune) bool { return strings.ContainsRune(" \t\r\n\";{}", r) })
	for i := 0; i+1 < len(words); i++ {
		switch words[i] {
		case "key":
			k.name = dns.CanonicalName(words[i+1])
		case "algorithm":
			k.algorithm = dns.CanonicalName(words[i+1])
		case "secret":
			k.secret = words[i+1]
		default:
			continue
		}
		i++
	}
	if k.name == "" || k.algorithm == "" || k.secret == "" {
		return tsigKey{}, errors.New(`want key "NAME" { algorithm hmac-sha256; secret "BASE64"; };`)
	}
	return k, nil
}

// locate asks the server itself as long as it has a zone for the name, which may not be public. A
// zone only for challenges is elsewhere than the names whose CNAME records lead there.
func (u *dnsUpdate) locate(ctx context.Context, name string) (string, error) {
	return follow(ctx, name, func(ctx context.Context, name string) (string, error) {
		alias, err := u.ownAlias(ctx, name)
		if err != nil || alias != "" {
			return alias, err
		}
		_, err = u.zoneOf(ctx, name)
		if err == nil {
			return "", nil
		}
		if errors.Is(err, errNoZone) {
			if alias, _ := u.alias(ctx, name); alias != "" {
				return alias, nil
			}
		}
		return "", err
	})
}

// ownAlias returns the target of the server's CNAME record for name, or the empty string.
func (u *dnsUpdate) ownAlias(ctx context.Context, name string) (string, error) {
	answer, err := u.exchange(ctx, new(dns.Msg).SetQuestion(name, dns.TypeCNAME))
	if err != nil {
		return "", fmt.Errorf("ask %s for %s: %w", u.server, name, err)
	}
	return aliasIn(answer, name), nil
}

// isUnderWildcard reports whether the server has a wildcard CNAME record above name, and no other CNAME record for name.
func (u *dnsUpdate) isUnderWildcard(ctx context.Context, name string) bool {
	wildcard, err := u.ownAlias(ctx, wildcardOver(name))
	if err != nil || wildcard == "" {
		return false
	}
	own, err := u.ownAlias(ctx, name)
	return err == nil && (own == wildcard || own == "") // another order may have made its record meanwhile
}

func (u *dnsUpdate) add(ctx context.Context, r txtRecord) error {
	return u.update(ctx, r, (*dns.Msg).Insert)
}

func (u *dnsUpdate) remove(ctx context.Context, r txtRecord) error {
	return u.update(ctx, r, (*dns.Msg).Remove)
}

func (u *dnsUpdate) update(ctx context.Context, r txtRecord, change func(*dns.Msg, []dns.RR)) error {
	zone, err := u.zoneOf(ctx, r.at)
	if err != nil {
		return err
	}
	m := new(dns.Msg).SetUpdate(zone)
	header := dns.RR_Header{Name: r.at, Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: 60}
	change(m, []dns.RR{&dns.TXT{Hdr: header, Txt: []string{r.value}}})
	answer, err := u.exchange(ctx, m)
	if err == nil && answer.Rcode != dns.RcodeSuccess {
		err = errors.New(dns.RcodeToString[answer.Rcode])
	}
	if err != nil {
		return fmt.Errorf("update zone %s at %s: %w", zone, u.server, err)
	}
	return nil
}

var errNoZone = errors.New("it has no zone for this name, or does not answer this node")

// zoneOf returns the zone of the name server that has a name.
func (u *dnsUpdate) zoneOf(ctx context.Context, name string) (string, error) {
	for zone, end := name, false; !end; {
		answer, err := u.exchange(ctx, new(dns.Msg).SetQuestion(zone, dns.TypeSOA))
		switch {
		case err != nil:
		case answer.Rcode == dns.RcodeRefused:
			err = errNoZone
		case answer.Rcode != dns.RcodeSuccess && answer.Rcode != dns.RcodeNameError:
			err = errors.New(dns.RcodeToString[answer.Rcode])
		}
		if err != nil {
			return "", fmt.Errorf("ask %s for the zone of %s: %w", u.server, name, err)
		}
		for _, record := range answer.Answer {
			// The SOA record of another zone means that a CNAME record led there.
			if soa, ok := record.(*dns.SOA); ok && dns.IsSubDomain(soa.Hdr.Name, name) {
				return soa.Hdr.Name, nil
			}
		}
		var next int
		next, end = dns.NextLabel(zone, 0)
		zone = zone[next:]
	}
	return "", fmt.Errorf("ask %s for %s: %w", u.server, name, errNoZone)
}

// exchange sends a message to the server. The error is a providerOutageError if the server cannot answer for now.
func (u *dnsUpdate) exchange(ctx context.Context, m *dns.Msg) (*dns.Msg, error) {
	client := dns.Client{Net: "tcp", Timeout: 10 * time.Second}
	if u.key.name != "" {
		client.TsigSecret = map[string]string{u.key.name: u.key.secret}
		m.SetTsig(u.key.name, u.key.algorithm, 300, time.Now().Unix())
	}
	answer, _, err := client.ExchangeContext(ctx, m, u.server)
	if _, isNetwork := errors.AsType[net.Error](err); isNetwork || errors.Is(err, io.EOF) {
		return nil, providerOutageError{error: err}
	}
	// A server answers SERVFAIL while it loads its zones, for example.
	if err == nil && answer.Rcode == dns.RcodeServerFailure {
		return nil, providerOutageError{error: errors.New(dns.RcodeToString[answer.Rcode])}
	}
	return answer, err
}
