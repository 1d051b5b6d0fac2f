package audit

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/crdt"
)

// The key of a record is GROUP/ID. The records of a group share maxPerGroup. The group is the caller's role, but only
// the writer decides that, so a later release can put several roles into one group. An ID is a time in nanoseconds and
// a number that makes it unique, each as 16 hexadecimal digits. IDs therefore sort by time.
const timeDigits = 16

// maxText bounds a caller's or an object's name, which an identity provider or a certificate can choose.
const maxText = 400 // bytes

var idForm = regexp.MustCompile(`^[0-7][0-9a-f]{31}$`)

// value is a record without the fields that its key has. It is stored as JSON.
type value struct {
	Node        string   `json:"node"`
	Caller      string   `json:"caller"`
	TokenID     string   `json:"token_id,omitempty"`
	Role        string   `json:"role"`
	Address     string   `json:"address"`
	Call        string   `json:"call"`
	Status      int      `json:"status"`
	Objects     []string `json:"objects,omitempty"`
	MoreObjects int      `json:"more_objects,omitempty"`
	MoreKinds   []string `json:"more_kinds,omitempty"`
}

func newID(at time.Time, unique uint64) string {
	return fmt.Sprintf("%016x%016x", max(at.UnixNano(), 0), unique)
}

// timeOf returns the time in a valid ID.
func timeOf(id string) time.Time {
	nanos, _ := strconv.ParseInt(id[:timeDigits], 16, 64) // idForm allows no other text
	return time.Unix(0, nanos).UTC()
}

// bounded returns r within the bounds of a record. It names each object once.
func bounded(r api.AuditRecord) api.AuditRecord {
	r.Caller = shorten(r.Caller)
	all := slices.Compact(slices.Sorted(slices.Values(r.Objects)))
	r.Objects = make([]string, 0, min(len(all), api.MaxAuditObjects))
	for _, object := range all {
		if len(r.Objects) < api.MaxAuditObjects {
			r.Objects = append(r.Objects, shorten(object))
			continue
		}
		r.MoreObjects++
		if kind := kindOf(object); !slices.Contains(r.MoreKinds, kind) {
			r.MoreKinds = append(r.MoreKinds, kind)
		}
	}
	return r
}

func shorten(text string) string { return strings.ToValidUTF8(text[:min(len(text), maxText)], "") }

func kindOf(object string) string {
	kind, _, _ := strings.Cut(object, "/")
	return kind
}

// encode returns a record as a message of the replica.
func encode(r api.AuditRecord) []byte {
	content, _ := json.Marshal(value{ // strings and numbers always encode
		Node:        r.Node,
		Caller:      r.Caller,
		TokenID:     r.TokenID,
		Role:        r.Role,
		Address:     r.Address,
		Call:        r.Call,
		Status:      r.Status,
		Objects:     r.Objects,
		MoreObjects: r.MoreObjects,
		MoreKinds:   r.MoreKinds,
	})
	return crdt.Entry{Key: r.Role + "/" + r.ID, Version: 1, Value: content}.Append(nil)
}

// decode returns the record of an entry.
func decode(key string, content []byte) (api.AuditRecord, error) {
	_, id, _ := strings.Cut(key, "/")
	var v value
	if !idForm.MatchString(id) || json.Unmarshal(content, &v) != nil {
		return api.AuditRecord{}, crdt.ErrMalformed
	}
	return api.AuditRecord{
		ID:          id,
		Time:        timeOf(id),
		Node:        v.Node,
		Caller:      v.Caller,
		TokenID:     v.TokenID,
		Role:        v.Role,
		Address:     v.Address,
		Call:        v.Call,
		Status:      v.Status,
		Objects:     append([]string{}, v.Objects...),
		MoreObjects: v.MoreObjects,
		MoreKinds:   v.MoreKinds,
	}, nil
}
