package message

// IDSet is a set of IDs: those that a message has, so that none is looked for in vain.
type IDSet uint32

// IDsOf returns the IDs of fields.
func IDsOf(fields []Field) (s IDSet) {
	for i := range fields {
		s |= 1 << fields[i].ID
	}
	return s
}

// Has reports whether id is in s.
func (s IDSet) Has(id ID) bool { return s>>id&1 != 0 }
