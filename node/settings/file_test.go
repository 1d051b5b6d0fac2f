package settings

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestSettingsHoweverTheFileIsSaved(t *testing.T) {
	const clean = "# grüße\nnode:\n  name: eu-1\n  weight: \"7\"\ngossip:\n  join: \"127.0.0.1:1, 127.0.0.1:2\"\n"
	for name, saved := range map[string]string{
		"clean": clean, "byte order mark": "\ufeff" + clean, "line ends of Windows": strings.ReplaceAll(clean, "\n", "\r\n"), "line ends of an old Mac": strings.ReplaceAll(clean, "\n", "\r"),
		"no last line end": strings.TrimSpace(clean),
	} {
		cfg, err := Load(nil, nil, write(t, saved))
		if err != nil || cfg.Node.Name != "eu-1" || cfg.Node.Weight != 7 || !slices.Equal(cfg.Gossip.Join, []string{"127.0.0.1:1", "127.0.0.1:2"}) {
			t.Errorf("%s: got %+v, %+v, %v", name, cfg.Node, cfg.Gossip.Join, err)
		}
	}
	for saved, want := range map[string]string{
		"node:\n\tname: eu-1\n":           ":2:1: expected spaces, got a tab",
		"node:\n\u00a0\u00a0name: eu-1\n": ":2:1: the text that begins here contains a no-break space",
		"- node: {name: a}\n":             ":1:1: want settings with keys",
		"listen: {more: a}\n":             ":1:16: listen.more: want a list",
		"cache: {size: 10m}\n":            "10MiB",
		"upstream: a.test:443\n":          "write https://a.test:443",
		"forwarded: {headers: Via}\n":     "sets this header itself",
		"listen: {more: [{name: [a]}]}\n": ":1:24: expected a text, got a list",
		"listen: {http: *a}\nnode: &a b":  ":1:16: * refers to an anchor",
		"node:\n  name: gr\xfc\xdfe\n":    ":2:11: expected UTF-8, got the byte 0xfc",
		"node:\n  name: \"eu\u00a01\"\n":  ":2:9: node.name:",
	} {
		if _, err := Load(nil, nil, write(t, saved)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", saved, err, want)
		}
	}
}

func TestSettingsAcceptShortForms(t *testing.T) {
	short, err := Load(nil, nil, write(t, `{upstream: "127.0.0.1:1", cache: {size: 10MB}, limits: {max_header: 64kB, idle_timeout: 1d},
  listen: {https: {certificates: {cert: a, key: b}}, more: {name: c, address: ":1", tls: {certificates: {cert: d, key: e}}}}}`))
	long, longErr := Load(nil, nil, write(t, `{upstream: ["http://127.0.0.1:1"], cache: {size: 10000000}, limits: {max_header: 64000, idle_timeout: 24h},
  listen: {https: {certificates: [{cert: a, key: b}]}, more: [{name: c, address: ":1", tls: {certificates: [{cert: d, key: e}]}}]}}`))
	if err != nil || longErr != nil || !reflect.DeepEqual(short, long) {
		t.Errorf("got %+v, %v, want %+v, %v", short, err, long, longErr)
	}
}

func TestAnUnknownKeyIsAnsweredWithTheOneThatWasMeant(t *testing.T) {
	for file, want := range map[string]string{
		"node: {nme: eu-1}":                           `did you mean "name"?`,
		"lisen: {http: ':80'}":                        `did you mean "listen"?`,
		"listen: {https: {certificates: [{crt: a}]}}": `did you mean "cert"?`,
		"listen: {more: [{name: a, addrss: ':81'}]}":  `did you mean "address"?`,
		"join: [10.0.0.1]":                            `did you mean "gossip.join"?`,
		"tls_cert: a.pem":                             `did you mean "listen.https.certificates[].cert"?`,
		"region: eu":                                  `did you mean "node.region"?`,
	} {
		if _, err := Load(nil, nil, write(t, file)); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", file, err, want)
		}
	}
}
