package programs

import (
	"os"
	"testing"
)

func TestOnlyTheSettingsOfTheProgramsAreCleared(t *testing.T) {
	stays := map[string]bool{
		"MESHGW_JOIN": false, "MESHGW_TOKEN": false, "OTEL_SDK_DISABLED": false, "SERF_RPC_AUTH": false,
		"MESHGW_FULL": true, "MESHGW": true, "LANG": true,
	}
	for name := range stays {
		t.Setenv(name, "1")
	}
	ClearSettings()
	for name, want := range stays {
		if _, got := os.LookupEnv(name); got != want {
			t.Errorf("%s is set: %v, want %v", name, got, want)
		}
	}
}
