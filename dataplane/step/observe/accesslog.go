package observe

import (
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/netip"
	"strconv"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/internal/telemetry"
)

// AccessLog selects the requests that are written to the access log. The zero value selects all.
type AccessLog struct {
	Off bool // no requests
	// ErrorsOnly selects only the requests with a status of 500 or more, an error of the gateway, or an incomplete
	// response.
	ErrorsOnly bool
	Ratio      float64       // share of the other requests, besides errors and slow ones; 0 = all
	Slow       time.Duration // requests that take longer are slow, and kept longer among the records; 0 = 1 s

	Log *zerolog.Logger // nil = the log of the Server

	// Combined, if set, gets the HTTP requests of clients in the combined format, and must not block.
	// Log then gets only the lines that this format cannot express.
	Combined io.Writer
}

func (a *AccessLog) selects(hasError, slow bool) bool {
	switch {
	case a.Off:
		return false
	case hasError:
		return true
	case a.ErrorsOnly:
		return false
	}
	return a.Ratio == 0 || slow || rand.Float64() < a.Ratio
}

// writeAccessLine writes the line of a request to the access log. A JSON line contains no query, and only the headers
// that the route lists, since they may hold secrets. zerolog gets all fields as the value of the first: to add
// them one by one takes three times as long.
func (rec *Recorder) writeAccessLine(x *exchange.Exchange, err error, took time.Duration) {
	mask := rec.keyMaskFor(x)
	if out := rec.Selection.Combined; out != nil {
		if target, ok := combinedTarget(x); ok {
			x.Scratch.AccessLine = appendCombined(x.Scratch.AccessLine[:0], x, target, mask, x.Start.Add(took))
			_, _ = out.Write(x.Scratch.AccessLine) // the writer counts the lines that it drops
			return
		}
	}
	x.Scratch.AccessLine = appendRequestHeaders(appendLine(x.Scratch.AccessLine[:0], x, err, took), x, mask)
	rec.AccessLog.Info().RawJSON("request_id", x.Scratch.AccessLine).Msg("request")
}

// WriteLoss writes a line for a request whose response was sent, but did not arrive as a whole: the
// connection has ended before the client had acknowledged the last unacked bytes. Most fields are empty
// if the request is not remembered any more.
func (rec *Recorder) WriteLoss(requestID []byte, client netip.Addr, unacked int) {
	if rec.Selection.Off {
		return
	}
	r := telemetry.Record{Client: client}
	if rec.Requests != nil {
		if found := rec.Requests.Find(string(requestID)); len(found) > 0 {
			r = found[len(found)-1]
		}
	}
	rec.AccessLog.Info().
		Bytes("request_id", requestID).
		Bytes("trace_id", r.TraceID).
		Bytes("route", r.Route).
		Bytes("method", r.Method).
		Bytes("host", r.Host).
		Bytes("path", r.Path).
		Int("status", r.Status).
		Str("error", clientClosedCode).
		Str("protocol", r.Protocol).
		Int64("bytes_out", r.Out).
		Int("unacknowledged", unacked).
		Stringer("client_ip", r.Client).
		Msg("response lost")
}

// appendLine appends the value of request_id and all fields after it. Names that do not apply are
// empty, so that every line has the same fields.
func appendLine(b []byte, x *exchange.Exchange, err error, took time.Duration) []byte {
	b = appendText(b, x.RequestID)
	b = appendText(append(b, `,"trace_id":`...), x.Trace.ID[:])
	b = appendNames(b, x)
	if len(x.User) > 0 {
		b = appendText(append(b, `,"user":`...), x.User)
	}
	b = appendText(append(b, `,"method":`...), x.Method)
	b = appendText(append(b, `,"host":`...), x.Host)
	b = appendText(append(b, `,"path":`...), x.Path)
	b = strconv.AppendInt(append(b, `,"status":`...), int64(x.Result.Status), 10)
	b = appendText(append(b, `,"error":`...), message.UnsafeBytes(errorName(x, err)))
	if p := x.Result.Problem; p != nil && (p.Code == problem.Unauthenticated || p.Code == problem.Denied) {
		b = appendText(append(b, `,"detail":`...), message.UnsafeBytes(p.Detail))
	}
	if name := rejectingLimit(x); name != "" {
		b = appendText(append(b, `,"limit_name":`...), message.UnsafeBytes(name))
	}
	if x.Result.GRPCStatus != grpc.Unset {
		b = appendText(append(b, `,"grpc_status":`...), message.UnsafeBytes(x.Result.GRPCStatus.String()))
	}
	if x.Result.Cache != "" {
		b = appendText(append(b, `,"cache":`...), message.UnsafeBytes(x.Result.Cache))
	}
	if x.Scratch.Tally.IsBilled {
		b = append(b, `,"billed":true`...)
	}
	if x.Result.Usage != nil {
		b = appendUsage(b, x.Result.Usage)
	}
	b = appendText(append(b, `,"protocol":`...), message.UnsafeBytes(x.Protocol))
	b = strconv.AppendInt(append(b, `,"attempts":`...), int64(x.Attempt.Count), 10)
	b = appendMilliseconds(append(b, `,"duration_ms":`...), took)
	b = appendMilliseconds(append(b, `,"upstream_ms":`...), x.Attempt.Duration)
	if hasFailed(x, err) {
		b = append(b, `,"failed":true`...)
	}
	if x.LimitWait > 0 {
		b = appendMilliseconds(append(b, `,"limit_wait_ms":`...), x.LimitWait)
	}
	b = strconv.AppendInt(append(b, `,"bytes_in":`...), x.Result.BytesIn, 10)
	b = strconv.AppendInt(append(b, `,"bytes_out":`...), x.Result.BytesOut, 10)
	b = x.Client.AppendTo(append(b, `,"client_ip":"`...))
	return append(b, '"')
}

// appendUsage appends what the limits with a cost have counted.
func appendUsage(b []byte, u *exchange.Usage) []byte {
	if u.HasTokens {
		b = appendText(append(b, `,"model":`...), message.UnsafeBytes(u.Model))
		b = strconv.AppendInt(append(b, `,"charged":`...), u.Charged, 10)
		b = strconv.AppendInt(append(b, `,"cached_tokens":`...), u.CachedTokens, 10)
		b = strconv.AppendInt(append(b, `,"cache_write_tokens":`...), u.CacheWriteTokens, 10)
		b = strconv.AppendInt(append(b, `,"input_tokens":`...), u.InputTokens, 10)
		b = strconv.AppendInt(append(b, `,"output_tokens":`...), u.OutputTokens, 10)
	}
	if u.HasCost {
		b = strconv.AppendInt(append(b, `,"cost":`...), u.Cost, 10)
	}
	return strconv.AppendBool(append(b, `,"estimated":`...), u.Estimated)
}

// appendNames appends the names of route, upstream, tenant and endpoint.
func appendNames(b []byte, x *exchange.Exchange) []byte {
	var route, upstream, endpoint, region []byte
	switch {
	case x.Forwarded != nil:
		route = x.Forwarded.Route
		b = appendText(append(b, `,"via":`...), x.Forwarded.Node)
	case x.Route != nil:
		route = message.UnsafeBytes(x.Route.Name)
	}
	if x.Target != nil {
		upstream = message.UnsafeBytes(x.Target.Upstream.Name)
	}
	if x.Attempt.Endpoint != nil {
		endpoint = message.UnsafeBytes(x.Attempt.Endpoint.Configured.URL)
		region = message.UnsafeBytes(x.Attempt.Endpoint.State.Region())
	}
	b = appendText(append(b, `,"route":`...), route)
	b = appendText(append(b, `,"upstream":`...), upstream)
	b = appendText(append(b, `,"tenant":`...), message.UnsafeBytes(tenantName(x)))
	if x.Tenant != nil && x.Tenant.Plan != "" && !x.APIKey.Expired {
		b = appendText(append(b, `,"plan":`...), message.UnsafeBytes(x.Tenant.Plan))
	}
	if x.APIKey.Name != "" {
		b = appendText(append(b, `,"key_name":`...), message.UnsafeBytes(x.APIKey.Name))
	}
	if x.APIKey.Expired {
		b = append(b, `,"key_expired":true`...)
	}
	b = appendText(append(b, `,"endpoint":`...), endpoint)
	return appendText(append(b, `,"served_region":`...), region)
}

// tenantName returns the tenant under which a request is recorded. The owner of an expired key counts too.
func tenantName(x *exchange.Exchange) string {
	if x.APIKey.Tenant == "" && x.Tenant != nil {
		return x.Tenant.Name
	}
	isUnidentified := x.APIKey.Tenant == "" && x.Result.Problem != nil && !x.Authenticated
	if isUnidentified && x.Route != nil && x.Route.Auth != nil {
		return keyOwner(x)
	}
	return x.APIKey.Tenant
}

// keyOwner returns the tenant whose API key a request has, for a request that was rejected before authentication. The
// key is looked up only now, because the response must not reveal whether it is valid.
func keyOwner(x *exchange.Exchange) string {
	query := x.QueryKeys
	if len(query) == 0 { // matching may have ended before it removed the keys from the query
		query = x.Query
	}
	for i := range x.Route.Auth.Methods {
		method := x.Route.Auth.Methods[i].APIKey
		if method == nil {
			continue
		}
		key, count := credentials.FindKey(method, x.Fields, query)
		if count != 1 {
			continue
		}
		if t, _, _ := x.Route.Table.IdentifyAPIKey(x.Route.CompiledRoute, method.Header, key); t != nil {
			return t.Name
		}
	}
	return ""
}

// appendMilliseconds appends d in milliseconds, with up to three decimals.
func appendMilliseconds(b []byte, d time.Duration) []byte {
	us := max(0, d.Microseconds())
	b = strconv.AppendInt(b, us/1000, 10)
	us %= 1000
	if us == 0 {
		return b
	}
	b = append(b, '.', '0'+byte(us/100), '0'+byte(us/10%10), '0'+byte(us%10))
	return bytes.TrimRight(b, "0")
}

// appendText appends text as a JSON string.
func appendText(b, text []byte) []byte {
	if !message.NeedsNoEscapes(text) {
		return appendQuoted(b, text)
	}
	b = append(append(b, '"'), text...)
	return append(b, '"')
}

// appendQuoted is appendText for text that needs escapes.
func appendQuoted(b, text []byte) []byte {
	quoted := bytes.NewBuffer(b)
	e := json.NewEncoder(quoted)
	e.SetEscapeHTML(false)
	_ = e.Encode(string(text)) // encoding a string to a buffer cannot fail
	return bytes.TrimSuffix(quoted.Bytes(), []byte("\n"))
}
