package enroll

import "strings"

// ExposedSecrets describes the secrets that every node can read and that a revocation does not replace. names are
// the sorted names of the mesh's secrets.
func ExposedSecrets(names []string, hasACME bool) (all []string) {
	if len(names) > 0 {
		all = append(all, "the secrets of the mesh, which 'meshgw secret put' replaces: "+strings.Join(names, ", "))
	}
	if hasACME {
		const keys = "the private keys of the ACME certificates and of the ACME account, " +
			"which 'meshgw cert replace' replaces"
		all = append(all, keys)
	}
	return append(all,
		"the keys of login cookies and of TLS session tickets, which 'meshgw logout --all' replaces",
		"passwords and tokens in the route table and its history, and the hashes of API keys",
		"the files and settings on its own machine, such as TLS keys, admin tokens and --rpc-auth")
}
