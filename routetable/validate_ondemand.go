package routetable

import (
	"net/url"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable/check"
)

func (v *validator) onDemand(u *Upstream) {
	d := u.OnDemand
	if d == nil {
		return
	}
	v.calledURL("on_demand.start", d.Start)
	if d.Stop != "" {
		v.calledURL("on_demand.stop", d.Stop)
	} else if d.Idle != 0 {
		v.errorf("on_demand.idle", "has no effect without stop: add stop, or remove idle")
	}
	if d.Idle != 0 && d.Idle < Duration(time.Second) {
		v.errorf("on_demand.idle", "expected at least 1s, got %s", d.Idle)
	}
	v.maxDuration("on_demand.wait", time.Duration(valueOr(d.Wait, 0)), 10*time.Minute)
	if u.Failover != nil && u.Failover.Via == "direct" {
		return
	}
	for i, e := range u.Endpoints {
		if e.Region != "" {
			v.errorf(
				check.Element("endpoints", i)+".region",
				"an upstream with on_demand cannot be reached through the gateways of another region: remove region, or set failover.via to direct",
			)
		}
	}
}

// calledURL checks a URL that nodes call.
func (v *validator) calledURL(field, text string) {
	to, err := url.Parse(text)
	isHTTP := err == nil && (to.Scheme == "http" || to.Scheme == "https")
	if !isHTTP || to.Hostname() == "" || len(text) > check.MaxText || strings.ContainsAny(text, " #") {
		v.errorf(field, "expected a URL such as http://scaler/thumbs/up, got %q", text)
	}
}
