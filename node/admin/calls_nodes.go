package admin

import (
	"net/http"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

func (s *Server) nodeCalls() []admincalls.Call {
	audit := admincalls.Names("node", func(n api.Node) string { return n.Name })
	return admincalls.Group("Nodes", []admincalls.Call{
		{
			Pattern: "POST /v1/drain", ID: "drain", Roles: admincalls.Write,
			Needs:  datastate.Any,
			About:  "Take this node out of rotation.",
			Result: api.Node{},
			Audit:  audit,
			Handle: s.changeNode(func() error { s.node.Drain(); return nil }),
		},
		{
			Pattern: "POST /v1/undrain", ID: "undrain", Roles: admincalls.Write,
			Needs:  datastate.Any,
			About:  "Put this node back into rotation.",
			Result: api.Node{},
			Audit:  audit,
			Handle: s.changeNode(func() error { s.node.Undrain(); return nil }),
		},
		{
			Pattern: "POST /v1/reload", ID: "reload", Roles: admincalls.Write,
			Needs: datastate.Any,
			About: "Make this node read its settings, certificates, keys, admin tokens and route file again. " +
				"`restart_for` in the status lists the changed settings that need a restart.",
			Result: api.Node{},
			Statuses: admincalls.Statuses{
				422: "A file is unreadable or invalid. Its previous content stays in use, " +
					"except for admin tokens, client CAs and revocation lists.",
			},
			Audit:  audit,
			Handle: s.changeNode(s.reload),
		},
		{
			Pattern: "POST /v1/weight", ID: "setWeight", Roles: admincalls.Write,
			Needs: datastate.Any,
			About: "Set the relative capacity of this node until it restarts.",
			Body:  api.Weight{}, Result: api.Node{},
			Statuses: admincalls.Statuses{422: "The weight is out of range."},
			Audit:    audit,
			Handle:   admincalls.WithBody(s.weight),
		},
		{
			Pattern: "POST /v1/chaos/clock", ID: "shiftClock", Roles: admincalls.Write,
			Needs: datastate.Any,
			About: "Shift the clock of this node, for tests.",
			Body:  api.Clock{}, Result: api.Node{},
			Statuses: admincalls.Statuses{
				403: "The node was not started with `--allow-chaos`.",
				422: "The offset is not a duration.",
			},
			Audit:  audit,
			Handle: admincalls.WithBody(s.clock),
		},
	})
}

// changeNode changes this node and answers with its new state.
func (s *Server) changeNode(change func() error) admincalls.Handler {
	return func(*request) (any, error) {
		if err := change(); err != nil {
			return nil, err
		}
		return s.node.Status().Node, nil
	}
}

// reload responds with 422 if a file could not be read.
func (s *Server) reload() error {
	if err := s.node.Reload(); err != nil {
		return api.NewProblem(http.StatusUnprocessableEntity, "%v", err)
	}
	return nil
}

func (s *Server) weight(_ *request, ask api.Weight) (any, error) {
	if err := s.node.SetWeight(ask.Weight); err != nil {
		return nil, err
	}
	return s.node.Status().Node, nil
}

func (s *Server) clock(_ *request, ask api.Clock) (any, error) {
	offset, err := time.ParseDuration(ask.Offset)
	if err != nil {
		return nil, api.NewProblem(
			http.StatusUnprocessableEntity,
			"offset %q: must be a duration such as 90m or -24h",
			ask.Offset,
		)
	}
	if err := s.node.SetClock(offset); err != nil {
		return nil, err
	}
	return s.node.Status().Node, nil
}
