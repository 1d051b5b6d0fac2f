package derive

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy"
	"github.com/meshgw/meshgw/routetable/loginspec"
)

// ourPolicy is a Policy together with its translation into route table settings.
type ourPolicy struct {
	*policy.Policy
	route    routetable.Route
	limits   []routetable.Limit // the limits that the route refers to by name
	upstream routetable.Upstream
	secrets  map[string]string    // the mesh secrets that the route needs
	problem  *problem             // why the Policy is not in effect
	misfit   *problem             // why the Policy is not in effect for one of its targets
	gateways map[*ourGateway]bool // the Gateways whose requests it affects
	// open has the routes that have lost their authentication because of this Policy, or despite it.
	open map[*ourGateway][]string

	hasAuth      bool // spec.route has auth, even if that is invalid
	isUnreadable bool // spec.route could not be decoded
}

// routePart is the route section of a Policy. Unlike in a route file, limits are defined inline, and Services and Secrets
// are object references.
type routePart struct {
	routetable.Route
	Limits []routetable.Limit `json:"limits"`
	Auth   []authPart         `json:"auth"`
}

type authPart struct {
	routetable.Auth
	Basic *struct {
		Secret objectRef `json:"secret"`
	} `json:"basic"`
	Forward *struct {
		routetable.ForwardAuth
		Service objectRef `json:"service"`
		Path    string    `json:"path"`
	} `json:"forward"`
	Login *struct {
		loginspec.Login
		Secret *objectRef `json:"secret"`
	} `json:"login"`
	Introspect *struct {
		loginspec.Introspect
		Secret *objectRef `json:"secret"`
	} `json:"introspect"`
}

func (p *authPart) hasTenantClaim() bool {
	return (p.JWT != nil && p.JWT.TenantClaim != "") ||
		(p.Login != nil && p.Login.TenantClaim != "") ||
		(p.Introspect != nil && p.Introspect.TenantClaim != "")
}

type objectRef struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
	Port      int32  `json:"port"`
}

// usersKey is the key of a Secret that has users with their passwords.
const usersKey = "auth"

// clientSecretKey is the key of a Secret that has the secret of an OAuth client.
const clientSecretKey = "client-secret"

func invalid(field string, err error) *problem {
	return &problem{string(gateway.PolicyReasonInvalid), field + ": " + err.Error()}
}

// readRoute translates the route section of a policy, and returns its first problem.
func (b *builder) readRoute(p *ourPolicy) *problem {
	var part routePart
	if err := read(p.Spec.Route, &part); err != nil {
		p.isUnreadable = true
		return invalid("spec.route", err)
	}
	p.hasAuth = len(part.Auth) > 0
	p.route = part.Route
	p.route.Name = "policy"
	p.route.Limits = nil
	p.route.Auth = nil
	for i := range part.Limits {
		l := part.Limits[i]
		l.Name = TableName(b.Region, "policy", p.Namespace, p.Name, strconv.Itoa(i))
		if why := validate(fmt.Sprintf("spec.route.limits[%d]", i), &l); why != nil {
			return why
		}
		p.limits = append(p.limits, l)
		p.route.Limits = append(p.route.Limits, l.Name)
	}
	for i := range part.Auth {
		way, why := b.readAuth(p, &part.Auth[i], i)
		if why != nil {
			return why.in(fmt.Sprintf("spec.route.auth[%d]", i))
		}
		p.route.Auth = append(p.route.Auth, way)
	}
	for i := range p.route.ErrorPages {
		if p.route.ErrorPages[i].Upstream != "" { // it could name the upstream of another namespace
			field := fmt.Sprintf("spec.route.error_pages[%d].upstream", i)
			return invalid(field, errors.New("a Policy can only have pages with a body"))
		}
		if p.route.ErrorPages[i].File != "" {
			field := fmt.Sprintf("spec.route.error_pages[%d].file", i)
			return invalid(field, errors.New("a Policy can only have pages with a body"))
		}
	}
	checked := p.route
	checked.Upstream = "policy" // an action is needed
	return validate("spec.route", &checked)
}

// readAuth resolves the Secret or Service that an authentication method needs.
func (b *builder) readAuth(p *ourPolicy, part *authPart, index int) (out routetable.Auth, why *problem) {
	switch out = part.Auth; {
	case part.hasTenantClaim():
		why = invalid("tenant_claim", errors.New("a Policy cannot set it, because its issuer could act as any tenant"))
	// A Policy must not name a file on the nodes either.
	case out.JWT != nil && !strings.HasPrefix(out.JWT.JWKS, "https://"):
		why = invalid("jwt.jwks", errors.New("expected an https:// URL"))
	case out.JWT != nil && (out.JWT.CA != "" || out.JWT.DiscoveryURL != ""):
		why = invalid("jwt", errors.New("a Policy cannot set ca or discovery_url"))
	case part.Basic != nil:
		out.Basic, why = b.readUsers(p, part.Basic.Secret, index)
	case part.Forward != nil:
		out.Forward = &part.Forward.ForwardAuth
		out.Forward.URL, why = b.serviceURL(p, part.Forward.Service, part.Forward.Path)
	case part.Login != nil:
		out.Login = &part.Login.Login
		if l := out.Login; l.CA != "" || l.DiscoveryURL != "" || l.CookieDomain != "" {
			return out, invalid("login", errors.New("a Policy cannot set ca, discovery_url or cookie_domain"))
		}
		out.Login.ClientSecret, why = b.readClient(p, "login", out.Login.Issuer, "", part.Login.Secret, index)
	case part.Introspect != nil:
		out.Introspect = &part.Introspect.Introspect
		if i := out.Introspect; i.CA != "" || i.DiscoveryURL != "" {
			return out, invalid("introspect", errors.New("a Policy cannot set ca or discovery_url"))
		}
		if address := out.Introspect.URL; address != "" && !strings.HasPrefix(address, "https://") {
			return out, invalid("introspect.url", errors.New("expected an https:// URL"))
		}
		out.Introspect.ClientSecret, why = b.readClient(
			p,
			"introspect",
			out.Introspect.Issuer,
			out.Introspect.URL,
			part.Introspect.Secret,
			index,
		)
	}
	return out, why
}

// readClient checks the issuer of a method, gives the mesh the client secret of a Secret, and returns the value for
// client_secret. A Policy cannot set that value itself, because it could name the secret of another namespace.
func (b *builder) readClient(
	p *ourPolicy,
	method, issuer, endpoint string,
	ref *objectRef,
	index int,
) (string, *problem) {
	if !strings.HasPrefix(issuer, "https://") { // a Policy must not reach the plain HTTP services of other namespaces
		return "", invalid(method+".issuer", errors.New("expected an https:// URL"))
	}
	if ref == nil {
		return "", nil
	}
	field := method + ".secret"
	name, why := b.permitted(p, "Secret", field, *ref)
	if why != nil {
		return "", why
	}
	secret := b.secrets[name]
	if secret == nil || len(secret.Data[clientSecretKey]) == 0 {
		return "", invalid(field, fmt.Errorf("there is no Secret %s with the key %s", name, clientSecretKey))
	}
	content, err := auth.ParseClientSecret(secret.Data[clientSecretKey])
	if err != nil {
		return "", invalid(field, fmt.Errorf("the Secret %s: %w", name, err))
	}
	inMesh := TableName(b.Region, "_policy", p.Namespace, p.Name, strconv.Itoa(index), "client")
	if endpoint == "" { // a secret that is stored for an issuer cannot be sent to an endpoint on another host
		content = auth.ClientSecret{Issuer: issuer, Secret: content}.Encode()
	}
	p.secrets[inMesh] = content
	return "secret:" + inMesh, nil
}

// readUsers adds the users in a Secret to the mesh secrets.
func (b *builder) readUsers(p *ourPolicy, ref objectRef, index int) (*routetable.Basic, *problem) {
	const field = "basic.secret"
	name, why := b.permitted(p, "Secret", field, ref)
	if why != nil {
		return nil, why
	}
	secret := b.secrets[name]
	if secret == nil || len(secret.Data[usersKey]) == 0 {
		return nil, invalid(field, fmt.Errorf("there is no Secret %s with the key %s", name, usersKey))
	}
	if _, err := auth.ParsePasswords(secret.Data[usersKey]); err != nil {
		return nil, invalid(field, fmt.Errorf("the Secret %s: %w", name, err))
	}
	// Other secrets have their namespace in place of _policy.
	users := TableName(b.Region, "_policy", p.Namespace, p.Name, strconv.Itoa(index), "users")
	p.secrets[users] = string(secret.Data[usersKey])
	return &routetable.Basic{File: "secret:" + users}, nil
}

// serviceURL returns the URL of a path at an auth service.
func (b *builder) serviceURL(p *ourPolicy, ref objectRef, path string) (string, *problem) {
	const field = "forward.service"
	name, why := b.permitted(p, "Service", field, ref)
	if why != nil {
		return "", why
	}
	service := b.services[name]
	if service == nil || service.Spec.ClusterIP == "" || service.Spec.ClusterIP == corev1.ClusterIPNone {
		return "", invalid(field, fmt.Errorf("there is no Service %s with a cluster IP", name))
	}
	return "http://" + net.JoinHostPort(service.Spec.ClusterIP, strconv.Itoa(int(ref.Port))) + path, nil
}

// permitted returns NAMESPACE/NAME of an object that a policy refers to, or why the reference is not allowed.
func (b *builder) permitted(p *ourPolicy, kind, field string, ref objectRef) (name string, why *problem) {
	namespace := cmp.Or(ref.Namespace, p.Namespace)
	if !b.mayRefer(policy.Kind, p.Namespace, kind, namespace, ref.Name) {
		return "", &problem{
			string(gateway.RouteReasonRefNotPermitted),
			fmt.Sprintf(
				"%s: no ReferenceGrant in %s lets a Policy of %s use its %ss",
				field,
				namespace,
				p.Namespace,
				kind,
			),
		}
	}
	return namespace + "/" + ref.Name, nil
}

// readUpstream translates the upstream section of a policy, and returns its first problem.
func (p *ourPolicy) readUpstream() *problem {
	if err := read(p.Spec.Upstream, &p.upstream); err != nil {
		return invalid("spec.upstream", err)
	}
	p.upstream.Name = "policy"
	p.upstream.Protocol = TCP
	if validate("spec.upstream", &p.upstream) == nil {
		return nil
	}
	p.upstream.Protocol = "h2c" // the only protocol that allows all other settings
	return validate("spec.upstream", &p.upstream)
}

func read(part *runtime.RawExtension, to any) error {
	if part == nil || len(part.Raw) == 0 {
		return nil
	}
	return json.Unmarshal(part.Raw, to)
}

// validate returns the first error in a table object that was built from a field of a policy, or nil.
func validate(field string, o routetable.Object) *problem {
	problems := routetable.ValidateObject(o).Errors()
	if len(problems) == 0 {
		return nil
	}
	return &problem{
		string(gateway.PolicyReasonInvalid),
		strings.TrimSuffix(field+"."+problems[0].Path, ".") + ": " + problems[0].Message,
	}
}

// applyTo applies a valid policy's settings to a route, except for the guards. The route's own settings take precedence.
func (p *ourPolicy) applyTo(r *routetable.Route, plan *Plan) {
	if p.route.MaxBody != nil {
		r.MaxBody = nil // the route has only the Gateway API's default, which is no limit
	}
	forwards := r.Upstream != "" || len(r.Split) > 0 // the Policy of a Gateway also applies to its redirects
	for _, key := range routetable.RouteKeys(routetable.InPolicy) {
		isUsable := forwards || !key.Has(routetable.NeedsUpstream)
		if isUsable && !key.Has(routetable.Guard) && !key.IsSet(r) {
			key.Copy(r, &p.route)
		}
	}
	p.addLimits(plan)
}

func (p *ourPolicy) addSecrets(plan *Plan) {
	for name, content := range p.secrets {
		plan.AddSecret(p.Namespace, name, content)
	}
}

func (p *ourPolicy) addLimits(plan *Plan) {
	for _, l := range p.limits {
		if !slices.ContainsFunc(plan.Table.Limits, func(o routetable.Limit) bool { return o.Name == l.Name }) {
			plan.Table.Limits = append(plan.Table.Limits, l)
		}
	}
}

// configure gives an upstream the settings of the policy. It returns a problem if the settings cannot be applied.
func (p *ourPolicy) configure(u *routetable.Upstream) *problem {
	if p.problem != nil {
		return p.problem
	}
	own := p.upstream
	own.Name = u.Name
	own.Protocol = u.Protocol
	own.Endpoints = u.Endpoints
	own.TLS = u.TLS
	if why := validate("spec.upstream", &own); why != nil { // nodes would refuse the whole table
		p.misfit = why
		return why
	}
	*u = own
	return nil
}
