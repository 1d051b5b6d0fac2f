package dataplane

import (
	"crypto/x509"
	"io"
	"net/netip"
	"time"

	"github.com/meshgw/meshgw/auth"
	"github.com/meshgw/meshgw/dataplane/message"
	"github.com/meshgw/meshgw/dataplane/problem"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/failover"
)

// Code is the reason for an error response of the gateway itself.
//
// Deprecated: use problem.Code.
type Code uint8

// The codes: see problem.Code.
const (
	NoError Code = iota
	NoRoute
	BadRequest
	TooLarge
	Denied
	Unauthenticated
	QuotaExceeded
	ConcurrencyExceeded
	Overloaded
	NoHealthyUpstream
	CircuitOpen
	PendingFull
	ConnectFailure
	UpstreamTimeout
	UpstreamReset
	ForwardLoop
)

// String returns the code as users see it; empty for NoError.
func (c Code) String() string { return problem.Code(c).String() }

// Status returns the default HTTP status for c.
func (c Code) Status() int { return problem.Code(c).Status() }

// Exchange was one request with its response. No program can obtain one.
//
// Deprecated: it has no use outside this package, which has exchange.Exchange instead.
type Exchange struct {
	Front       Front
	Protocol    string
	Listener    string
	Link        bool
	Certificate *x509.Certificate
	Secure      bool
	ClientCert  *auth.Certificate
	Method      []byte
	Authority   []byte
	Host        []byte
	Path        []byte
	Query       []byte
	HasQuery    bool
	Fields      []message.Field
	Length      int64
	Buffered    []byte
	Body        io.Reader
	Upgrade     []byte
	Peer        netip.Addr
	Start       time.Time
	Client      netip.Addr
	RequestID   []byte
}

// Rank returns the rank of a request without a tenant.
func (x *Exchange) Rank() upstream.Rank { return upstream.Rank{} }

// Front was the client side of an Exchange. No program can implement it.
//
// Deprecated: it has no use outside this package, which has exchange.Downstream instead.
type Front interface {
	Inform(status int, fields []message.Field)
	Send(x *Exchange, r *response)
	Trailers(dst []message.Field) ([]message.Field, error)
	Gone() bool
	StopBody()
}

type response struct{}

// Division is how requests are split between regions.
//
// Deprecated: use RegionSplit.
//
//go:fix inline
type Division = RegionSplit

// Divisions returns the split of each upstream.
//
// Deprecated: use RegionSplits.
//
//go:fix inline
func (s *Server) Divisions() []RegionSplit { return s.RegionSplits() }

// OffLimits reports whether requests must never be sent to ip.
//
// Deprecated: use IsForbiddenAddr.
//
//go:fix inline
func OffLimits(ip netip.Addr) bool { return IsForbiddenAddr(ip) }

// EndpointsInDoubt returns nil.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Server) EndpointsInDoubt() []string { return nil }

// Workloads returns nil.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Server) Workloads([]string) []failover.EndpointWorkload { return nil }

// TellWorkloads does nothing.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Server) TellWorkloads(string, []failover.EndpointWorkload) {}
