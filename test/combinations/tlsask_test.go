package combinations

import (
	"crypto/rand"
	"crypto/tls"
	"strings"
)

// asksAboutNames checks that a handshake for an unknown name below the host makes the node ask the application.
func asksAboutNames(p *probe) {
	name := strings.ToLower(rand.Text()) + "." + p.host()
	p.eventually("the application was not asked about a new name", func() bool {
		dialer := tls.Dialer{Config: &tls.Config{ServerName: name, InsecureSkipVerify: true}}
		if conn, err := dialer.DialContext(p.mesh.t.Context(), "tcp", p.node.Listen.HTTPS); err == nil {
			_ = conn.Close()
		}
		_, asked := p.mesh.services.asked.Load(name)
		return asked
	})
}
