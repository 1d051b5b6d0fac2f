package edgetls_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
)

func TestAutomaticAndSharedCertificatesExcludeEachOther(t *testing.T) {
	t.Parallel()
	shared, err := edgetls.New(edgetls.Options{Automatic: &slowAuthority{}})
	if err != nil {
		t.Fatal(err)
	}
	_, err = edgetls.New(edgetls.Options{Automatic: &slowAuthority{}, Shared: shared})
	if err == nil || !strings.Contains(err.Error(), "both automatic and shared") {
		t.Errorf("got the error %v, want one that names both sources", err)
	}
}
