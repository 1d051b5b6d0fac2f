package routetable_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

func TestTheSyntaxOfOtherProxiesGetsAdvice(t *testing.T) {
	t.Parallel()
	header := func(value string) string { return "upstream: u, request_headers: {set: {x-a: '" + value + "'}}" }
	match := func(condition string) string { return "upstream: u, match: [{" + condition + "}]" }
	refuse := func(condition string) string { return "respond: {status: 403}, match: [{" + condition + "}]" }
	agent := func(pattern string) string { return "headers: [{name: User-Agent, value_regex: '" + pattern + "'}]" }
	for keys, want := range map[string]string{
		match("path: '/admin*'"):                          "write path_regex: '/admin.*'",
		match("path_prefix: '/admin*'"):                   "write path_regex: '/admin.*'",
		match("path: '/admin/*'"):                         "write path_prefix: /admin/",
		match("path: '/*.php'"):                           `write path_regex: '/.*\.php'`,
		match("path_prefix: '/users/{id}/keys'"):          "write path_regex: '/users/[^/]+/keys(/.*)?'",
		match("exclude: [{path: '/a*'}]"):                 "write path_regex: '/a.*'",
		match("path_prefix: '/(admin|api)'"):              "use path_regex",
		match("path_regex: '/admin/*'"):                   "write .* for any text",
		match("path_regex: '/admin*'"):                    "write .* for any text",
		match("path_regex: '/*.php'"):                     "write .* for any text",
		match("headers: [{name: x-a, value: '*bot*'}]"):   "use value_regex",
		"upstream: u, request_headers: {remove: [x-a-*]}": "list the name of each header",
		header("$remote_addr"):                            "write ${client.ip}",
		header("for=$http_x_real_ip"):                     "write ${request.header.x-real-ip}",
		header("{remote_host}"):                           "write ${client.ip}",
		header("{http.request.header.X-B}"):               "write ${request.header.x-b}",
		header("%[src]"):                                  "write ${client.ip}",
		header("%[req.hdr(X-B)]"):                         "write ${request.header.x-b}",
		header("%ci"):                                     "write ${client.ip}",
		header("{$DOMAIN}"):                               "a variable of Caddy",
		match(`path_regex: '/\.ht'`):                      "write .* before and after",
		match(`path_regex: '(?i)/\.(git|svn)'`):           "write .* before and after",
		match("path_regex: /wp-admin"):                    "write .* before and after",
		header("%[fc_rtt]"):                               "no placeholder",
		"redirect: {scheme: https, path: /$request_uri}":  "stays as it was in the request",
		"respond: {status: 200, body: $remote_addr}":      "no placeholder",

		refuse(`path_regex: '(?i)/(?:media|files)/.*\.php$'`): "begin the pattern with .*",
		refuse(`path_regex: '(?i)(setup|cron)\.php$'`):        "begin the pattern with .*",
		refuse(`path_regex: '(^|/)\.'`):                       "write .* before and after",
		refuse(`path_regex: '/(\.|config|tmp)'`):              "write .* before and after",
		refuse(`path_regex: '(?i)/admin(/|$)'`):               "write .* before and after",
		refuse(`path_regex: '(^.*\.yml$|/private/)'`):         "write .* before and after",
		refuse(`path_regex: '(?i)settings.php'`):              "begin the pattern with .*",
		refuse(`path_regex: '(?i).(pl|cgi)$'`):                "begin the pattern with .*",
		refuse(`path_regex: '/(\.git|cache)/.*$'`):            "begin the pattern with .*",
		refuse(`path_regex: '/(data|conf)/'`):                 "write .* before and after",
		refuse(`path_regex: '/\.ht.*'`):                       "begin the pattern with .*",
		refuse(`path_regex: '/\..*'`):                         "begin the pattern with .*",
		refuse(`path_regex: '.*/\.'`):                         "write .* before and after",
		refuse(`path_regex: '.*/\.git'`):                      "write .* before and after",
		refuse(`path_regex: '(?i).*/private/'`):               "write .* before and after",
		refuse(`path_regex: '.*\.php(/|$)'`):                  "write .* before and after",
		refuse(`path: '/.*'`):                                 `write path_regex: '^/\..*' for names that begin with a dot, as in Caddy, or path_regex: '/.*' for all`,
		refuse(`path: '/files/.*'`):                           `write path_regex: '/files/\..*' for names that begin with a dot`,
		refuse(agent("(?i)(bot|spider)")):                     "must match the whole value",
		refuse(agent("^Wget")):                                "must match the whole value",

		refuse(`path_regex: '(?i).*/(?:media|files)/.*\.php$'`): "",
		refuse(`path_regex: '^/(config|tmp)$'`):                 "",
		refuse(`path_regex: '/.*\.php$'`):                       "",
		refuse(`path_regex: '/(config|tmp)(/.*)?'`):             "",
		refuse(`path_regex: '/users/[0-9]+/keys'`):              "",
		refuse(`path_regex: '(?i)(?:/admin(/|$)(.*)).*'`):       "",
		refuse(agent("(?i).*(bot|spider).*")):                   "",
		refuse(`path_regex: '/(login|logout)'`):                 "",
		refuse(`path_regex: '/(login|logout)$'`):                "",
		refuse(`path_regex: '/api/v[12]/status/?'`):             "",
		refuse(`path_regex: '(?i)/xmlrpc\.php'`):                "",
		refuse(`path_regex: '/users/[0-9]+$'`):                  "",
		refuse(`path_regex: '/users/[^/]+/'`):                   "",
		refuse(`path_regex: '/api/v1\.0/.*$'`):                  "",
		refuse(`path_regex: '^/\..*'`):                          "",
		refuse(`path_regex: '.*/\..*'`):                         "",
		refuse(`path_regex: '/\.git.*'`):                        "",
		refuse(`path_regex: '.*/\.env'`):                        "",
		refuse(`path_regex: '.*/'`):                             "",
		refuse(agent("^$")):                                     "",
		match("path_regex: '/(login|logout)'"):                  "",

		header("${client.ip} pa$sword {a} 100%"):                     "",
		header("${request.header.host}"):                             "",
		match(`path_regex: '/\.well-known/[^/]+'`):                   "",
		match("path_regex: '(?i)/login'"):                            "",
		match("path: '/v1/jobs:run'"):                                "",
		match("path_regex: '/a/[0-9]*'"):                             "",
		match("headers: [{name: accept, value: '*/*'}]"):             "",
		"respond: {status: 200, body: '<script>var $host</script>'}": "",
	} {
		file, err := routefile.Decode(nil, tabletest.File("upstreams: [{name: u, endpoints: ['http://a']}]\nroutes: [{name: r, "+keys+"}]\n"))
		if err != nil {
			t.Fatal(err)
		}
		problems := file.Validate()
		isRefused := want != "" && strings.Contains(keys, "status: 403") // the mistake opens a guard
		if got := problems.Error(); (problems.Err() != nil) != isRefused || !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%s: got %q, want %q (as an error: %t)", keys, got, want, isRefused)
		}
	}
}

func TestTheErrorForALookaheadNamesExclude(t *testing.T) {
	t.Parallel()
	route := tabletest.Respond("r", nil, routetable.Match{PathRegex: `/\.(?!well-known).*`})
	if got := routetable.ValidateObject(&route).Errors().Error(); !strings.Contains(got, "list the exceptions in exclude") {
		t.Errorf("got %q, want an error that names exclude", got)
	}
}
