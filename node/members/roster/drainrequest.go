package roster

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// A DrainRequest asks another node to leave rotation, or to return to it. The other node
// does so once and shows it in its Phase. Then the request is deleted. It is valid for one
// incarnation of that node only.
type DrainRequest struct {
	Number int64  // increases with each request of the sending node
	Of     string // ID of the node that gets the request
	// Incarnation is the incarnation of the node that gets the request.
	Incarnation uint32
	Drain       bool   // false = return to rotation
	Keep        bool   // the drain outlasts a restart
	By          string // the user and node that made the request, for the log
}

// MaxDrainRequest limits an encoded DrainRequest in bytes.
const MaxDrainRequest = 512

// String encodes the request as text.
func (a DrainRequest) String() string {
	verb := "undrain"
	switch {
	case a.Drain && a.Keep:
		verb = "keep"
	case a.Drain:
		verb = "drain"
	}
	number := strconv.FormatInt(a.Number, 10)
	incarnation := strconv.FormatUint(uint64(a.Incarnation), 10)
	text := strings.Join([]string{verb, number, a.Of, incarnation, a.By}, " ")
	return strings.ToValidUTF8(text[:min(len(text), MaxDrainRequest)], "")
}

// ParseDrainRequest decodes the result of String. It returns false for anything else, such
// as a request of a newer version.
func ParseDrainRequest(text string) (DrainRequest, bool) {
	parts := strings.SplitN(text, " ", 5)
	if len(text) > MaxDrainRequest || !utf8.ValidString(text) {
		return DrainRequest{}, false
	}
	if len(parts) < 5 || !slices.Contains([]string{"drain", "keep", "undrain"}, parts[0]) {
		return DrainRequest{}, false
	}
	number, err := strconv.ParseInt(parts[1], 10, 64)
	incarnation, wrong := strconv.ParseUint(parts[3], 10, 32)
	if err != nil || wrong != nil || parts[2] == "" {
		return DrainRequest{}, false
	}
	return DrainRequest{
		Number:      number,
		Of:          parts[2],
		Incarnation: uint32(incarnation),
		Drain:       parts[0] != "undrain",
		Keep:        parts[0] == "keep",
		By:          parts[4],
	}, true
}
