package admin

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
)

// unknownCall replaces the call and the path of a request that matches no call.
const unknownCall = "unknown"

// limitRejectionLog limits the log lines about rejected requests, because any client can cause
// them.
func limitRejectionLog(log zerolog.Logger) zerolog.Logger {
	return log.Sample(&zerolog.BurstSampler{Burst: 10, Period: time.Second})
}

// WithAudit sets the function that saves a record of the audit log, and returns it as it is stored. It has to be called
// before Serve. Without it, changes are only logged.
func (s *Server) WithAudit(add func(api.AuditRecord) (api.AuditRecord, error)) *Server {
	s.router.audit.add = add
	return s
}

// auditor writes the records of the audit log, and their log lines.
type auditor struct {
	add func(api.AuditRecord) (api.AuditRecord, error) // may be nil
	log zerolog.Logger
}

// record records a request if its call asks for that. result is that of the handler, or nil if it has failed.
func (a *auditor) record(call admincalls.Call, r *request, result any, status int) {
	if !call.IsAudited(r, status) {
		return
	}
	at := strings.LastIndexByte(r.Caller.Name, '@')
	record := api.AuditRecord{
		Caller:  r.Caller.Name[:at],
		Address: r.Caller.Name[at+1:],
		TokenID: r.Caller.TokenID,
		Role:    r.Caller.Role,
		Call:    call.Pattern,
		Status:  status,
		Objects: call.ObjectsOf(r, result),
	}
	path := safePath(call, r.Request, record.Objects)

	// Controllers and purges can make many changes a second, so they get only a line at the level info.
	if r.Caller.Role == RoleSource || r.Caller.Role == RolePurge || a.add == nil {
		if !isRead(r.Request) && refusalOf(r.Request) == nil {
			describeRequest(a.log.Info(), r, path, status).Msg("audit")
		}
		return
	}
	record, err := a.add(record)
	if err != nil { // the change is made, and operators must be able to drain a node whose disk is full
		a.log.Error().Err(err).Str("record", record.ID).Msg("could not save an audit record, will try again")
	}
	// An event without a level passes every level's filter.
	line := a.log.Log() //nolint:zerologlint // it is sent below, with its optional fields
	line = line.Str(zerolog.LevelFieldName, zerolog.InfoLevel.String())
	line = describeRequest(line, r, path, status).Str("role", record.Role)
	if record.TokenID != "" {
		line = line.Str("token_id", record.TokenID)
	}
	if record.MoreObjects > 0 {
		line = line.Int("more_objects", record.MoreObjects)
	}
	line.Strs("object_names", record.Objects).Str("record", record.ID).Msg("audit")
}

func describeRequest(line *zerolog.Event, r *request, path string, status int) *zerolog.Event {
	return line.Str("by", r.Caller.Name).Str("method", r.Method).Str("path", path).Int("status", status)
}

// safePath returns the path of a request for the log. It has the value of {name} only if that names one of the objects,
// because a caller may have pasted a secret there.
func safePath(call admincalls.Call, r *http.Request, objects []string) string {
	_, path, isKnown := strings.Cut(call.Pattern, " ")
	if !isKnown {
		return unknownCall
	}
	name := r.PathValue("name")
	hasName := func(object string) bool { return strings.HasSuffix(object, "/"+name) }
	if slices.ContainsFunc(objects, hasName) {
		return strings.Replace(path, "{name}", name, 1)
	}
	return path
}

// loggedPath returns the path of a request that has been rejected, for the log.
func (m *router) loggedPath(r *http.Request) string {
	call, _ := m.find(r.Method, r)
	return safePath(call, r, nil)
}

type refusalKey struct{}

// refuse responds with p to a rejected request. If the caller is known and only lacks the role, the request still goes
// to the handler of its call, which records it and then responds with p.
func (m *router) refuse(w http.ResponseWriter, r *http.Request, who Token, p *api.Problem) {
	h, _ := m.mux.Handler(r)
	_, isHandled := h.(*callHandler) // otherwise the mux would redirect
	if !isHandled || who.Role == "" || p.Status == http.StatusUnauthorized {
		writeError(w, p)
		return
	}
	r = withCaller(r, who)
	m.mux.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), refusalKey{}, p)))
}

// refusalOf returns the problem with which r is refused, or nil.
func refusalOf(r *http.Request) *api.Problem {
	p, _ := r.Context().Value(refusalKey{}).(*api.Problem)
	return p
}

// announcingWriter reports the status of a response before any of the response is sent.
type announcingWriter struct {
	http.ResponseWriter
	announce func(status int) // nil once it has been called
}

// WriteHeader implements http.ResponseWriter.
func (w *announcingWriter) WriteHeader(status int) {
	w.begin(status)
	w.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *announcingWriter) Write(data []byte) (int, error) {
	w.begin(http.StatusOK)
	return w.ResponseWriter.Write(data)
}

func (w *announcingWriter) begin(status int) {
	if announce := w.announce; announce != nil {
		w.announce = nil
		announce(status)
	}
}

// Unwrap implements the interface that http.ResponseController uses.
func (w *announcingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
