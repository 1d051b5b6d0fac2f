//go:build root

package e2e

import (
	"fmt"
	"testing"
)

func TestThePageRestoresTheWeightOfEachUpstreamOrWarns(t *testing.T) {
	browser := startBrowser(t)
	n := startWeightedNode(t, newWorld(t))
	n.setWeight("shop", 5)
	n.setWeight("search", 7)
	n.setWeight("shop", 0)
	n.fillHistory()
	n.setWeight("search", 0)

	p := openTab(browser, t, "http://"+n.listen.Admin+"/", 1440, 900)
	p.press(fmt.Sprintf(`#upstreams [aria-label="Undrain %s"]`, sharedEndpoint))
	p.shows("#confirm[open]", "upstream/shop: the history does not have the previous weight", "Undrain anyway")
	p.press("#confirm-do")
	p.shows("#notice", "gets requests again")
	n.wantWeights(100, 7)
	p.isClean(n.listen.Admin)
}
