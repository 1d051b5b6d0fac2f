package socket_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane/socket"
)

func TestTheTableOfDescriptorsGrowsBeforeItIsNeeded(t *testing.T) {
	socket.PrepareDescriptors()
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	_, line, _ := strings.Cut(string(status), "FDSize:")
	var size int
	if _, err := fmt.Sscan(line, &size); err != nil || size < min(socket.DescriptorLimit(), 1<<16) {
		t.Errorf("room for %d of %d descriptors, %v", size, socket.DescriptorLimit(), err)
	}
}
