package owned

// dated adds the time of the write to a value of release 0.3.0, which saved none but used times as versions.
func (v Value) dated(version uint64) Value {
	if v.Source != "" && v.WrittenAt.IsZero() {
		v.WrittenAt = timeOf(version)
	}
	return v
}
