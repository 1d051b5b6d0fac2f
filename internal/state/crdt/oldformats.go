package crdt

// DateAsOldest makes the value of key win over all values of PutDated, if that value has no date. Undated values keep
// their order among each other. DateAsOldest reports whether it has changed the Map.
func (m *Map) DateAsOldest(key string) (changed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old, ok := m.entries[key]
	if !ok || old.deleted || old.version >= leastDatedVersion {
		return false
	}
	m.write(key, newEntry(oldestVersion+old.version, old.value))
	return true
}
