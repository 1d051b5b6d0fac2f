package kong

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strconv"

	"github.com/meshgw/meshgw/routetable"
)

// termination converts the plugin that returns a fixed response.
func (i *importer) termination(a *action, p *plugin) error {
	c := struct {
		Status      int `yaml:"status_code"`
		Body        string
		Message     string
		ContentType string `yaml:"content_type"`
		Echo        bool
		Trigger     string
		Rest        unknownFields `yaml:",inline"`
	}{Status: 503}
	if err := i.read(p, &c); err != nil {
		return err
	}
	if c.Trigger != "" {
		return errors.New("it answers requests with " + c.Trigger + " only, and meshgw has no such condition")
	}
	if c.Echo {
		i.note(a.object, "request-termination: the request is not echoed")
	}
	status := c.Status
	if status < 200 || status > 599 {
		i.note(a.object, "request-termination: the status is 503 instead of %d", status)
		status = 503
	}
	a.to.Upstream = ""
	a.to.Rewrite = nil
	a.to.RequestHeaders = nil
	a.to.MaxBody = nil
	switch {
	case status == 204 || status == 304:
		a.to.Respond = fixedResponse(status, "", "")
	case c.Body != "":
		a.to.Respond = fixedResponse(status, c.Body, c.ContentType)
	default:
		a.to.Respond = fixedResponse(status, kongMessage(status, c.Message), jsonType)
	}
	return i.rejectUnknown(c.Rest, nil)
}

// kongMessage returns the body of Kong's own responses.
func kongMessage(status int, text string) string {
	if text == "" {
		text = map[int]string{401: "Unauthorized", 404: "Not found", 405: "Method not allowed", 500: "An unexpected error occurred", 502: "Bad Gateway", 503: "Service unavailable"}[status]
	}
	if text == "" {
		return ""
	}
	return asJSON(map[string]string{"message": text})
}

// redirect converts the plugin that redirects clients.
func (i *importer) redirect(a *action, p *plugin) error {
	c := struct {
		Status   int           `yaml:"status_code"`
		Location string        `yaml:"location"`
		KeepPath bool          `yaml:"keep_incoming_path"`
		Rest     unknownFields `yaml:",inline"`
	}{Status: 301}
	if err := i.read(p, &c); err != nil {
		return err
	}
	u, err := url.Parse(c.Location)
	isPlainURL := err == nil && u.Host != "" && u.RawQuery == "" && u.Fragment == ""
	if !isPlainURL || !slices.Contains([]int{301, 302, 303, 307, 308}, c.Status) {
		return errors.New("its location or status is not supported: a redirect has scheme, host, port and path")
	}
	to := &routetable.Redirect{Scheme: u.Scheme, Host: u.Hostname(), Status: c.Status}
	to.Port, _ = strconv.Atoi(u.Port())
	if !c.KeepPath {
		to.Path = cmp.Or(u.EscapedPath(), "/")
	}
	a.to.Upstream = ""
	a.to.Rewrite = nil
	a.to.RequestHeaders = nil
	a.to.MaxBody = nil
	a.to.Redirect = to
	return i.rejectUnknown(c.Rest, nil)
}

// cors converts the plugin for cross-origin requests.
func (i *importer) cors(a *action, p *plugin) error {
	var c struct {
		Origins, Methods, Headers []string
		ExposedHeaders            []string `yaml:"exposed_headers"`
		Credentials               bool
		MaxAge                    *float64      `yaml:"max_age"`
		PassPreflight             bool          `yaml:"preflight_continue"`
		Rest                      unknownFields `yaml:",inline"`
	}
	if err := i.read(p, &c); err != nil {
		return err
	}
	i.noteUnknown(a, p, c.Rest, advice{
		"allow_origin_absent": "",
		"private_network":     "response_headers: {set: {access-control-allow-private-network: \"true\"}}",
	})
	to := &routetable.CORS{
		Origins:       i.origins(a, c.Origins),
		Methods:       c.Methods,
		Headers:       c.Headers,
		ExposeHeaders: c.ExposedHeaders,
		Credentials:   c.Credentials,
	}
	if len(to.Origins) == 0 {
		return nil
	}
	usual := []string{"GET", "HEAD", "PUT", "PATCH", "POST", "DELETE", "OPTIONS"}
	kongsDefault := slices.Concat(usual, []string{"TRACE", "CONNECT"}) // browsers never send these two
	if len(to.Methods) == 0 || slices.Equal(to.Methods, kongsDefault) {
		to.Methods = usual
	}
	if slices.Contains(to.Origins, "*") && c.Credentials {
		i.note(
			a.object,
			"cors: credentials need a list of origins: write them to cors.origins and set credentials: true",
		)
		to.Credentials = false
	}
	if len(to.Headers) == 0 { // by default Kong allows all headers that the browser asks for
		to.Headers = []string{"*"}
		if !to.Credentials {
			to.Headers = append(to.Headers, "authorization")
		}
	}
	if c.MaxAge != nil && *c.MaxAge >= 0 {
		to.MaxAge = new(seconds(*c.MaxAge))
	}
	if c.PassPreflight {
		i.note(a.object, "cors: preflight_continue is not supported: the gateway answers preflight requests itself")
	}
	a.to.CORS = to
	return nil
}
