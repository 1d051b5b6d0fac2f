package api

import "encoding/json"

// RowSpans are the spans of a statement's row. In JSON, they are a list of TenantSpan. Unlike a slice, they can be
// compared with ==, and so can the rows that have them. The zero value has no spans.
type RowSpans struct {
	list string // in JSON
}

// NewRowSpans returns the given spans as a RowSpans. It fails if JSON cannot express one of their times.
func NewRowSpans(spans []TenantSpan) (RowSpans, error) {
	if len(spans) == 0 {
		return RowSpans{}, nil
	}
	list, err := json.Marshal(spans)
	return RowSpans{list: string(list)}, err
}

// List returns the spans in the order of time.
func (s RowSpans) List() (spans []TenantSpan) {
	_ = json.Unmarshal([]byte(s.list), &spans) // it fails only for the zero value, which has no spans
	return spans
}

// MarshalJSON implements json.Marshaler.
func (s RowSpans) MarshalJSON() ([]byte, error) {
	if s.list == "" {
		return []byte("[]"), nil
	}
	return []byte(s.list), nil
}

// UnmarshalJSON implements json.Unmarshaler.
func (s *RowSpans) UnmarshalJSON(data []byte) (err error) {
	var spans []TenantSpan
	if err = json.Unmarshal(data, &spans); err != nil {
		return err
	}
	*s, err = NewRowSpans(spans)
	return err
}
