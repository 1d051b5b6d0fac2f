package routefile_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// decodeWithFile reads a route that includes a file with the given content, and sends the route on as the command does.
func decodeWithFile(content string) (*routetable.Spec, error) {
	const text = `routes: [{name: r, respond: {status: 200, body: "${file:/page}"}, error_pages: [{body: "${file:/page}"}]}]`
	file, err := routefile.Decode(func(string) (string, bool) { return content, true }, routefile.Source{Data: []byte(text)})
	if err != nil {
		return nil, err
	}
	sent, err := routefile.EncodeYAML(file.Spec)
	if err != nil {
		return nil, err
	}
	file, err = routefile.Decode(nil, routefile.Source{Data: sent})
	return file.Spec, err
}

func TestAnIncludedFileIsDecodedLikeOtherText(t *testing.T) {
	t.Parallel()
	for name, content := range map[string]string{
		"UTF-8":                "é\nb\n",
		"a byte order mark":    "\ufeffé\r\nb\r\n",
		"UTF-16 little-endian": "\xff\xfe\xe9\x00\r\x00\n\x00b\x00\r\x00\n\x00",
		"UTF-16 big-endian":    "\xfe\xff\x00\xe9\x00\n\x00b\x00\n",
	} {
		spec, err := decodeWithFile(content)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := spec.Routes[0].Respond.Body; got != "é\nb" {
			t.Errorf("%s: got %q, want %q", name, got, "é\nb")
		}
	}
	if _, err := decodeWithFile("caf\xe9"); err == nil || !strings.Contains(err.Error(), "${file:/page}") || !strings.Contains(err.Error(), "UTF-8") {
		t.Errorf("Latin-1: got the error %v, want the file and the cause", err)
	}
}

func TestAnIncludedPageKeepsAllTextButItsPlaceholders(t *testing.T) {
	t.Parallel()
	const script = "`${location.pathname} $${item.price} ${HOME} ${request.path} ${a.b(${c.d})} ${`"
	spec, err := decodeWithFile("${error.status} " + script)
	if err != nil {
		t.Fatal(err)
	}
	table, problems := routetable.Compile(spec)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	body := table.CompiledRoute("r").ErrorPage(404, "").Body
	if len(body) != 2 || body[0].Variable != routetable.ErrorStatus || body[1].Text != " "+script {
		t.Errorf("the page has the parts %+v, want the status and the script", body)
	}
	if got, want := spec.Routes[0].Respond.Body, "${error.status} "+script; got != want {
		t.Errorf("the fixed response is %q, want %q", got, want)
	}
}

func TestAnIncludedPageMayEscapeAllItsTemplates(t *testing.T) {
	t.Parallel()
	spec, err := decodeWithFile("$${location.href} $${item.price}")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := spec.Routes[0].ErrorPages[0].Body, "$${location.href} $${item.price}"; got != want {
		t.Errorf("the template of the page is %q, want %q", got, want)
	}
}
