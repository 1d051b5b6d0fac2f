package routetable

func (v *validator) access(a *Access) {
	if a.Allow == nil && a.Deny == nil {
		v.errorf("", "expected allow or deny")
	}
	v.cidrs("allow", a.Allow)
	v.cidrs("deny", a.Deny)
}
