package routetable

// The objects of a route file as plain data. JSON tags are the keys of the file, in YAML
// too. Absent fields are zero: Compile applies the defaults, so that they are neither
// stored nor sent to other nodes. A key without omitempty is required, unless the file has
// the key in its tag "or".
//
// Users read the comments of these types: they become the reference in docs/reference and the
// hover text in editors. Write them as whole sentences about the keys of the file. A field's
// comment can end with the sentences "Allowed: ..." and "Default: ...", in this order, which
// become columns of the reference. Each block also needs an example in testdata/examples.
//
// The types are in files named after their subjects, such as spec_route.go. Add a new file
// to specFiles in spec_features_test.go.

// Spec is the content of a route file.
type Spec struct {
	// The services that routes send requests to.
	Upstreams []Upstream `json:"upstreams,omitempty"`

	// The routes, which match requests and say what happens to them. Their order does not matter.
	Routes []Route `json:"routes,omitempty"`

	// The rate limits and concurrency limits that routes can refer to.
	Limits []Limit `json:"limits,omitempty"`

	// The customers or applications that call your API, each with its credentials and limits.
	Tenants []Tenant `json:"tenants,omitempty"`

	// The IP allow lists and deny lists that apply to all routes.
	Access []Access `json:"access,omitempty"`

	// The ports that nodes open in addition to the ports in their settings.
	Listeners []Listener `json:"listeners,omitempty"`

	// Rolls out every change of the route table as a canary.
	// Default: changes go live at once.
	Trial *Trial `json:"trial,omitempty"`

	// The controllers that own objects of this file. `meshgw routes get --owners` writes this list for a backup.
	Owners []Owner `json:"owners,omitempty"`
}

// Owner lists the objects of a route file that belong to one controller. Applying the file gives these objects to that
// controller, as if it had written them with `--source`.
type Owner struct {
	// The name of the controller, as in `--source`.
	Source string `json:"source"`

	// The objects, each as `KIND/NAME`. They must be in the route file.
	Objects []string `json:"objects"`
}

// Trial rolls out every change of the route table as a canary. A share of the clients gets the change first, and the
// change is rolled back if it does worse than the current route table.
type Trial struct {
	// The share of the clients that gets a change first.
	// Allowed: more than `0%`, up to `50%`.
	Share Share `json:"share"`

	// How long the canary runs before all clients get the change.
	// Allowed: up to `720h`.
	// Default: `10m`.
	For Duration `json:"for,omitempty"`

	// What identifies a client. With `request`, each request is assigned separately.
	// Allowed: `client_ip`, `tenant`, `header:NAME` or `request`.
	// Default: `client_ip`, or `request` while there are too few clients to compare.
	By string `json:"by,omitempty"`
}
