package maintenance

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

const builtInPage = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Down for maintenance</title>
<body style="font-family: system-ui, sans-serif; text-align: center; margin: 20vh 1rem">
<h1>Down for maintenance</h1>
<p>This site will be back soon. Please try again later.</p>
</body>
</html>
`

// record is the stored and gossiped form of a host's maintenance. Fields that a newer version adds are ignored.
type record struct {
	Allow        []string  `json:"allow,omitempty"`
	Page         string    `json:"page,omitempty"`
	RetrySeconds int64     `json:"retry_seconds,omitempty"`
	Reason       string    `json:"reason,omitempty"`
	By           string    `json:"by,omitempty"`
	Since        time.Time `json:"since"`
}

// entry is a record, prepared for requests. It is immutable.
type entry struct {
	version   uint64
	shown     api.Maintenance
	allow     []netip.Prefix
	rejection problem.Error
	response  feature.Response
}

// newEntry decodes a record. If a part is unreadable, the host is still closed, with the defaults for that part.
func newEntry(host string, content []byte, version uint64) *entry {
	var r record
	_ = json.Unmarshal(content, &r)
	e := &entry{
		version: version,
		shown: api.Maintenance{
			Host:       host,
			Allow:      r.Allow,
			CustomPage: r.Page != "",
			Reason:     r.Reason,
			By:         r.By,
			Since:      r.Since,
		},
		rejection: problem.Error{Code: problem.Maintenance, Detail: "The host is in maintenance mode."},
		response: feature.Response{
			Status: http.StatusServiceUnavailable,
			Fields: message.Append(nil, "content-type", []byte("text/html; charset=utf-8")),
			Body:   []byte(cmp.Or(r.Page, builtInPage)),
		},
	}
	for _, text := range r.Allow {
		if network, err := netip.ParsePrefix(text); err == nil {
			e.allow = append(e.allow, network)
		}
	}
	if r.RetrySeconds > 0 {
		e.shown.RetryAfter = (time.Duration(r.RetrySeconds) * time.Second).String()
		e.rejection.Fields = message.Append(nil, "retry-after", strconv.AppendInt(nil, r.RetrySeconds, 10))
	}
	return e
}
