package routefile_test

import (
	"reflect"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestKeysThatReplaceRequiredKeysSurviveAnExport(t *testing.T) {
	t.Parallel()
	spec := &routetable.Spec{
		Routes: []routetable.Route{{
			Name: "r", Respond: &routetable.Respond{Status: 403},
			Match: []routetable.Match{{Headers: []routetable.NameValue{{Name: "a", ValueRegex: `^\d{2}$`}}}},
		}},
		Listeners: []routetable.Listener{{Name: "l", Address: ":1", TLS: &routetable.ListenerTLS{
			HostCertificates: map[string][]routetable.CertificateFiles{"*.a.test": {{Cert: "c", Key: "k"}}},
		}}},
	}
	for _, encode := range []func(*routetable.Spec) ([]byte, error){routefile.EncodeJSON, routefile.EncodeYAML} {
		text, err := encode(spec)
		if err != nil {
			t.Fatal(err)
		}
		file, err := routefile.Decode(nil, routefile.Source{Name: "f.yaml", Data: text})
		if err != nil {
			t.Fatalf("%v in\n%s", err, text)
		}
		if !reflect.DeepEqual(file.Spec, spec) {
			t.Errorf("got %+v from\n%s", file.Spec, text)
		}
	}
}
