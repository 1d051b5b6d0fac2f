package admit

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/internal/sched/pause"
	"github.com/meshgw/meshgw/routetable"
)

// authTimeout is for a whole exchange with an auth service.
const authTimeout = 5 * time.Second

// checkWithService asks an auth service, like forward_auth of other gateways. The service gets the
// request's headers. A status of 2xx accepts the request, or only 200 with ext_authz. No response in time rejects it.
func (an *Authentication) checkWithService(x *exchange.Exchange, m *live.AuthMethod) *authError {
	from := x.Start.Add(x.BodyWait)
	var body [][]byte
	if size := m.Forward.SendBody; size != nil {
		var refusal *authError
		if body, refusal = holdForService(x, int64(*size)); refusal != nil {
			return refusal
		}
		from = time.Now()
	}
	said, err := an.callAuthService(x, m, body, from)
	if err != nil {
		an.Log.Warn().Err(err).Bytes("service", m.Service.Host).Msg("request to auth service failed")
		return authUnavailable("The auth service could not be reached.")
	}
	return an.followAuthResponse(x, m, said)
}

// holdForService returns the whole body, or rejects a request with bytes that the service would not see. If the body
// cannot be read, it also sets x.Result.Problem.
func holdForService(x *exchange.Exchange, size int64) ([][]byte, *authError) {
	switch {
	case x.HasGRPCType():
		const detail = "The route's auth service checks whole bodies, so the route accepts no gRPC calls."
		return nil, &authError{*problem.Invalid(http.StatusUnsupportedMediaType, detail), feature.NotAllowed}
	case x.Upgrade != nil:
		return nil, denied("The route's auth service checks whole bodies, so the route accepts no upgrades.")
	case x.Length > size:
		return nil, &authError{problem.BodyTooLarge(), feature.NotAllowed}
	}
	body, isWhole, err := x.HoldBody(exchange.Hold{Size: size, Required: size})
	switch {
	case err != nil:
		x.Result.Problem = err
		return nil, &authError{*err, feature.Undecided}
	case !isWhole || x.Length > size:
		return nil, &authError{problem.BodyTooLarge(), feature.NotAllowed}
	}
	return body, nil
}

// followAuthResponse accepts or rejects the request as the service has said.
func (an *Authentication) followAuthResponse(
	x *exchange.Exchange,
	m *live.AuthMethod,
	said *problem.AuthResponse,
) *authError {
	switch {
	case said.Status/100 == 2 && said.Status != 200 && m.Service.IsExtAuthz:
		return denied("The auth service rejected the request.") // its own status would look like a success
	case said.Status/100 == 2:
		copyAuthHeaders(x, m.Forward, said.Fields)
		if !x.Route.IsTeamsMethod(m.Auth) { // a team's own service could otherwise act as any tenant
			tenantFromAuthService(x)
		}
		an.tenantFromCert(x)
		return nil
	case said.Status == 401:
		if m.Forward.LoginURL != "" {
			if to := loginRedirect(x, m.Forward.LoginURL, said); to != nil {
				return to
			}
		}
		r := invalidCredentials(x, "The auth service requires valid credentials.")
		if headers.HasField(said.Fields, []byte("www-authenticate")) {
			r.Fields = nil
		}
		r.AuthResponse = said
		return r
	case said.Status/100 == 3:
		return &authError{
			problem.Error{
				Code:         problem.Unauthenticated,
				Status:       said.Status,
				Detail:       "Login required: see the Location header.",
				AuthResponse: said,
			},
			feature.BadCredentials,
		}
	case said.Status/100 == 4:
		return &authError{
			problem.Error{
				Code:         problem.Denied,
				Status:       said.Status,
				Detail:       "The auth service rejected the request.",
				AuthResponse: said,
			},
			feature.NotAllowed,
		}
	}
	return authUnavailable("The auth service failed to decide about the request.")
}

// copyAuthHeaders keeps the headers that the upstream and the client get. The client always gets
// Set-Cookie: else it would lose a session that the service has renewed.
func copyAuthHeaders(x *exchange.Exchange, from *routetable.ForwardAuth, fields []message.Field) {
	if x.AuthHeaders == nil {
		x.AuthHeaders = from.CopyHeaders
	} else {
		x.AuthHeaders = slices.Concat(x.AuthHeaders, from.CopyHeaders)
	}
	for i := range fields {
		f := &fields[i]
		for _, name := range from.CopyHeaders {
			if message.EqualFold(f.Name, name) {
				x.AuthUpstreamFields = message.Append(x.AuthUpstreamFields, name, f.Value)
				x.ReplacedHeaders |= live.GatewayHeader(name)
			}
		}
		isThisField := func(name string) bool { return message.EqualFold(f.Name, name) }
		if message.EqualFold(f.Name, "set-cookie") || slices.ContainsFunc(from.ClientHeaders, isThisField) {
			x.AuthClientFields = append(x.AuthClientFields, *f)
		}
	}
}

// maxAuthBody limits the body of a rejection, which is held in memory. Login pages are far smaller.
const maxAuthBody = 1 << 20

var errAuthBodyTooLarge = errors.New("the rejection of the auth service has a body of more than 1 MiB")

// readAuthResponse copies a response whose head has been read. It reads the body if the service
// rejects the request.
func readAuthResponse(a *upstream.Response) (*problem.AuthResponse, error) {
	got := &problem.AuthResponse{Status: a.Status, Fields: make([]message.Field, len(a.Fields))}
	for i, f := range a.Fields {
		got.Fields[i] = message.Field{Name: bytes.Clone(f.Name), Value: bytes.Clone(f.Value), ID: f.ID}
	}
	if a.Status < 300 || a.Status > 499 {
		return got, nil
	}
	for {
		piece, err := a.Next()
		switch {
		case errors.Is(err, io.EOF):
			return got, nil
		case err != nil:
			return nil, err
		case len(got.Body)+len(piece) > maxAuthBody:
			return nil, errAuthBodyTooLarge
		}
		got.Body = append(got.Body, piece...)
	}
}

// callAuthService returns the response of an auth service, whose time begins at from.
func (an *Authentication) callAuthService(
	x *exchange.Exchange,
	m *live.AuthMethod,
	body [][]byte,
	from time.Time,
) (got *problem.AuthResponse, err error) {
	to := m.Service
	x.Scratch.Request = an.Headers.AppendAuthRequest(x.Scratch.Request[:0], x, m)
	if body != nil && x.Body == nil { // a small body goes with the head
		x.Scratch.Request = append(x.Scratch.Request, x.Buffered...)
		body = nil
	}
	call := upstream.Call{
		Pool:         to.Pool,
		MaxPending:   live.AuthConcurrency,
		Dial:         func(by time.Time) (*upstream.Conn, error) { return an.dialAuthService(to.Pool, by) },
		Deadline:     pause.Deadline{Pauses: an.Conns.Pauses, From: from, Timeout: authTimeout},
		Request:      x.Scratch.Request,
		Body:         body,
		IsHead:       to.IsExtAuthz && x.IsHead(),
		IsIdempotent: !to.GetsBody, // a service that verifies signatures may reject a repetition
		Idle:         authTimeout,
		Buffers:      an.ResponseBuffers,
		Memory:       &x.Scratch.ResponseMemory,
	}
	err = call.RoundTrip(func(r *upstream.Response) (mayReuse bool, err error) {
		if got, err = readAuthResponse(r); err != nil {
			return false, err
		}
		_, isWhole := r.Whole() // otherwise the rest of the response is not needed
		// A service that rejects a request may have left its body unread, and would take that for the next request.
		mayHaveUnreadBody := to.GetsBody && x.Length > 0 && r.Status/100 != 2
		return isWhole && !mayHaveUnreadBody && !x.AuthenticatesConn(), nil
	})
	return got, err
}

func (an *Authentication) dialAuthService(p *upstream.Pool, by time.Time) (*upstream.Conn, error) {
	ctx, cancel := context.WithDeadline(context.Background(), by)
	defer cancel()
	conn, err := p.Dial(ctx)
	if err != nil {
		return nil, err
	}
	return upstream.NewConn(conn, upstream.Lifetime(time.Now()), an.Conns)
}
