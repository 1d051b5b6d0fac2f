package dataplane

import (
	"net/netip"
	"time"

	"github.com/meshgw/meshgw/failover"
)

// HostAddress is the state of one address of an endpoint whose URL has a host name.
type HostAddress struct {
	Upstream string
	Endpoint string // URL
	Region   string // as in UpstreamStatus
	IP       netip.Addr
	Healthy  bool
}

// HostAddresses returns the addresses that the host names of endpoints resolve to. It leaves out an
// address that could never be reached while another address of the name could.
func (s *Server) HostAddresses() []HostAddress {
	now := time.Now()
	var all []HostAddress
	for _, u := range s.table.Load().Upstreams {
		for _, e := range u.Endpoints {
			if e.IP.IsValid() && e.Sharing > 0 {
				healthy := e.Status(now).Status == failover.Closed && !e.NeverReached()
				all = append(all, HostAddress{
					Upstream: u.Name,
					Endpoint: e.Configured.URL,
					Region:   e.Configured.Region,
					IP:       e.IP,
					Healthy:  healthy,
				})
			}
		}
	}
	return all
}
