package admin

import (
	"context"
	"net/http"

	"github.com/meshgw/meshgw/api"
)

type callerKey struct{}

// withCaller adds the authenticated caller to the context of r.
func withCaller(r *http.Request, who Token) *http.Request {
	identity := api.Caller{Name: callerID(who, r), Role: who.Role, TokenID: who.id}
	return r.WithContext(context.WithValue(r.Context(), callerKey{}, identity))
}

// callerOf returns the authenticated caller.
func callerOf(r *http.Request) api.Caller {
	who, _ := r.Context().Value(callerKey{}).(api.Caller)
	return who
}
