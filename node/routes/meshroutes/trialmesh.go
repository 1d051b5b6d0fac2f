package meshroutes

import (
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/routes/trials"
)

// trialMesh implements trials.Mesh.
type trialMesh struct {
	mesh     members.Transport
	members  *members.List
	requests *telemetry.Ring
	publish  func() // has the data plane serve the current tables
}

// TrialMesh connects the trials with the mesh. publish has the data plane serve the current tables.
func TrialMesh(mesh members.Transport, list *members.List, requests *telemetry.Ring, publish func()) trials.Mesh {
	return trialMesh{mesh: mesh, members: list, requests: requests, publish: publish}
}

// Members returns the living nodes.
func (g trialMesh) Members() (all []trials.Member) {
	for _, info := range g.members.All() {
		if info.Member.Node && info.Alive() {
			all = append(all, trials.Member{Name: info.Member.Name, ID: info.Report.ID, Self: info.Member.Self})
		}
	}
	return all
}

func (g trialMesh) Isolated() bool { return g.mesh.Isolated() }
func (g trialMesh) Push()          { g.mesh.Push(trials.StateName) }
func (g trialMesh) Send(member string, data []byte) {
	g.mesh.SendDatagram(member, trials.StateName, data)
}
func (g trialMesh) Publish()     { g.publish() }
func (g trialMesh) Clients() int { return g.requests.Clients() }
