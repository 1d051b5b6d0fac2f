package trial

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

// Trial is a change of the route table on trial. It never changes once it has begun.
type Trial struct {
	Number  uint64   `json:"number"` // above those of earlier trials and of the table's versions
	Node    string   `json:"node"`   // where it began
	Seed    string   `json:"seed"`   // random; decides which clients get the candidate
	Changes []Change `json:"changes"`
	Base    uint64   `json:"base"` // version of the table that the changes were made for

	// Team is the team for which the trial began. Only the requests in its areas take part.
	Team string `json:"team,omitempty"`
	// Limit is the time after which the trial is stopped. Zero means no limit.
	Limit time.Duration `json:"limit,omitempty"`

	Author  string    `json:"author,omitempty"`
	Message string    `json:"message,omitempty"`
	At      time.Time `json:"at"` // by the clock of its node; for display only

	Steps   []Share       `json:"steps"`              // ascending; the first one may be 0
	StepFor time.Duration `json:"step_for,omitempty"` // length of a step; 0 = the share grows only by hand
	Key     Key           `json:"key"`
	Expect  Outcome       `json:"expect,omitempty"` // the difference that is intended, which ends no trial

	// Usual means that the route table has each change begin as a trial. If too few clients can be
	// compared, all get the change.
	Usual   bool   `json:"usual,omitempty"`
	Content string `json:"content,omitempty"` // HashChanges of Changes, whose content is dropped after the end
}

// Change is the change of one object of the route table.
type Change struct {
	Kind   string          `json:"kind"`
	Name   string          `json:"name"`
	Before string          `json:"before,omitempty"` // hash of the content that it replaces; empty if there was none
	After  json.RawMessage `json:"after,omitempty"`  // canonical JSON; none = the object is deleted
}

// HashContent returns the hash of an object's content for Change.Before; "" for none.
func HashContent(content []byte) string {
	if content == nil {
		return ""
	}
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:16])
}

// HashChanges returns a hash by which nodes recognize a change that was on trial.
func HashChanges(all []Change) string {
	h := sha256.New()
	for _, c := range all {
		_, _ = fmt.Fprintf(h, "%q %q %q %q\n", c.Kind, c.Name, c.Before, c.After) // never fails
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// ID returns NUMBER@NODE, by which users know the trial.
func (t *Trial) ID() string { return t.stamp().String() }

func (t *Trial) stamp() crdt.Stamp { return crdt.Stamp{Version: t.Number, Node: t.Node} }

// Ref identifies the trial in the states of nodes. An ID can return after a restart of the whole
// mesh, so a part of the seed belongs to it.
func (t *Trial) Ref() string {
	return strconv.FormatUint(t.Number, 10) + "-" + t.Seed[:min(len(t.Seed), 12)]
}

// PreviewSecret returns the value of the header that gets the candidate at any share.
func (t *Trial) PreviewSecret() string {
	h := hmac.New(sha256.New, []byte(t.Seed))
	h.Write([]byte("preview"))
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// Limits of a trial, for those that other nodes send.
const (
	minSeed   = 16 // characters
	MaxSteps  = 20
	maxText   = 1024 // bytes of each text field
	MaxLength = 30 * 24 * time.Hour
)

// Check returns an error if t is not valid.
func (t *Trial) Check() error {
	switch {
	case t.Number == 0 || t.Node == "" || len(t.Node) > maxText:
		return errors.New("the id is malformed")
	case strings.Trim(t.Seed, "0123456789abcdef") != "" || len(t.Seed) < minSeed,
		max(len(t.Seed), len(t.Author), len(t.Message), len(t.Team)) > maxText:
		return errors.New("a text is too short or too long")
	case len(t.Changes) == 0:
		return errors.New("it changes nothing")
	case t.StepFor < 0 || t.StepFor > MaxLength:
		return fmt.Errorf("a step can last up to %s", MaxLength)
	case t.StepFor > 0 && len(t.Steps) > 0 && t.Steps[len(t.Steps)-1] == 0:
		return errors.New(
			"a preview (0%) has no length, since the change would then be applied for all: add a step, such as 0%,5%, or leave out the length",
		)
	}
	if err := t.Key.check(); err != nil {
		return err
	}
	return CheckSteps(t.Steps)
}

// CheckSteps returns an error unless steps are ascending shares that a trial can have.
func CheckSteps(steps []Share) error {
	if len(steps) == 0 || len(steps) > MaxSteps {
		return fmt.Errorf("a trial has 1 to %d steps", MaxSteps)
	}
	for i, s := range steps {
		switch {
		case s > MaxShare:
			return fmt.Errorf(
				"a trial can have up to %s of the clients, not %s: with more, too few are left to compare with",
				MaxShare,
				s,
			)
		case i > 0 && s <= steps[i-1]:
			return fmt.Errorf("each step must be larger than the one before: %s follows %s", s, steps[i-1])
		}
	}
	return nil
}

// Share is a share of the clients, in hundredths of a percent.
type Share uint32

// MaxShare is the largest share of a trial: a larger share leaves too few clients for the comparison.
const MaxShare Share = 50 * percent

const percent = 100 // one percent as a Share

// ParseShare parses a share such as 5% or 0.5; the sign is optional.
func ParseShare(text string) (Share, error) {
	number := strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(text), "%"))
	value, err := strconv.ParseFloat(number, 64)
	if err != nil || !(value >= 0 && value <= 100) {
		return 0, fmt.Errorf("%q is not a share such as 5%%", text)
	}
	share := Share(value*percent + 0.5)
	if share == 0 && value > 0 {
		return 0, fmt.Errorf("%q is too small: the smallest share is 0.01%%", text)
	}
	return share, nil
}

// ParseSteps parses shares that are separated by commas. A last one of 100 % is left out: after
// the last step the change is applied for all anyway.
func ParseSteps(text string) ([]Share, error) {
	var steps []Share
	for part := range strings.SplitSeq(text, ",") {
		s, err := ParseShare(part)
		if err != nil {
			return nil, err
		}
		steps = append(steps, s)
	}
	if last := len(steps) - 1; last > 0 && steps[last] == 100*percent {
		steps = steps[:last]
	}
	return steps, CheckSteps(steps)
}

// Percent returns the share in percent.
func (s Share) Percent() float64 { return float64(s) / percent }

// String returns the share as users write it, such as 5%.
func (s Share) String() string { return strconv.FormatFloat(s.Percent(), 'f', -1, 64) + "%" }

// Next returns the step that follows a share, or false if there is none.
func (t *Trial) Next(share Share) (Share, bool) {
	i := slices.IndexFunc(t.Steps, func(s Share) bool { return s > share })
	if i < 0 {
		return 0, false
	}
	return t.Steps[i], true
}
