package node

import (
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/routes/trials"
)

// trialMesh implements trials.Mesh.
type trialMesh struct {
	mesh     *meshRef
	members  *members.List
	requests *telemetry.Ring
	publish  func() // has the data plane serve the current tables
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

func (g trialMesh) Isolated() bool                  { return g.mesh.Isolated() }
func (g trialMesh) Push()                           { g.mesh.Push(trialsState) }
func (g trialMesh) Send(member string, data []byte) { g.mesh.SendDatagram(member, trialsState, data) }
func (g trialMesh) Publish()                        { g.publish() }
func (g trialMesh) Clients() int                    { return g.requests.Clients() }
