package certificates

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	mathrand "math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/pemfile"
	"github.com/meshgw/meshgw/node/certificates/issuance"
	"github.com/meshgw/meshgw/node/settings"
)

const (
	// requestTimeout limits one request. Smallstep validates for up to 30 s before it answers.
	requestTimeout = 45 * time.Second
	// bindingWait is how long a node waits for the node that opens an account with a binding, before it tries
	// itself.
	bindingWait = 30 * time.Second
	// bindingLook is the pause between two checks whether that account exists.
	bindingLook = 2 * time.Second
)

// authority orders certificates from the ACME server of the settings.
type authority struct {
	settings settings.ACME
	// profile is the profile of the certificates to order. If it is empty, the CA chooses.
	profile   string
	userAgent string
	transport http.RoundTripper
	solvers   map[string]acmez.Solver
	// since returns the time from which certificates belong to the account. If it is nil, all certificates do.
	since func() time.Time
	opens func() bool // whether this node is the one to open an account with a binding, which can be used once

	mu sync.Mutex // guards the fields below; held while the account is registered
	// account is the account as the CA knows it. Its Location is empty until it is registered in this run.
	account    acme.Account
	accountKey string // PEM key of account
}

func newAuthority(settings settings.ACME, userAgent string, solvers map[string]acmez.Solver) (*authority, error) {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxResponseHeaderBytes = maxAnswerHeader
	if settings.CA != "" {
		roots, err := pemfile.Pool(settings.CA, os.ReadFile)
		if err != nil {
			return nil, fmt.Errorf("read the CA of the ACME directory: %w", err)
		}
		transport.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	}
	return &authority{settings: settings, userAgent: userAgent, transport: transport, solvers: solvers}, nil
}

// client returns a client for one order, and what tells how long the authority wants it to wait.
func (a *authority) client() (*acmez.Client, *retryAfter) {
	return a.clientThrough(newValidations(a.transport))
}

func (a *authority) clientThrough(transport *validations) (*acmez.Client, *retryAfter) {
	waits := &retryAfter{RoundTripper: transport, began: time.Now()}
	return &acmez.Client{
		Client: &acme.Client{
			Directory:   a.settings.Directory,
			UserAgent:   a.userAgent,
			PollTimeout: orderTimeout,
			HTTPClient:  &http.Client{Transport: waits, Timeout: requestTimeout},
		},
		ChallengeSolvers: a.solvers,
	}, waits
}

// orderWith orders a certificate for name, and proves the name with the given solvers. key is the PEM key of the account.
// previous is the certificate to replace, or nil.
func (a *authority) orderWith(
	ctx context.Context,
	solvers map[string]acmez.Solver,
	key, name string,
	previous *x509.Certificate,
) (c issuance.Certificate, retry time.Time, err error) {
	line := &contact{RoundTripper: a.transport}
	ctx, finish := line.watch(ctx)
	results := newValidations(line)
	client, waits := a.clientThrough(results)
	client.ChallengeSolvers = solvers
	defer func() {
		retry = waits.time()
		err = finish(waits.explain(err))
	}()
	if a.settings.KeyID != "" && !a.opens() {
		a.awaitAccount(ctx, client.Client, key)
	}
	account, err := a.register(ctx, client.Client, key)
	if err != nil {
		return c, retry, err
	}
	if account.Status != acme.StatusValid {
		return c, retry, accountError{fmt.Errorf("the account has the status %q", account.Status)}
	}
	directory, err := client.GetDirectory(ctx)
	if err != nil {
		return c, retry, err
	}
	profile, err := profileOf(directory, a.profile, name)
	if err != nil {
		return c, retry, err
	}
	own, err := newKey()
	if err != nil {
		return c, retry, err
	}
	request, err := acmez.NewCSR(own, []string{name})
	if err != nil {
		return c, retry, err
	}
	order, err := acmez.OrderParametersFromCSR(account, request)
	if err != nil {
		return c, retry, err
	}
	order.Profile = profile
	canReplace := previous != nil && directory.RenewalInfo != "" && len(previous.AuthorityKeyId) > 0
	if canReplace && (a.since == nil || previous.NotBefore.After(a.since())) {
		// A CA refuses this field for a certificate of another account, or if it does not know the field.
		order.Replaces = previous
	}
	chains, err := obtain(ctx, client, order)
	if err != nil {
		a.forgetAccount(err)
		return c, retry, results.cause(err, name)
	}
	if len(chains) == 0 {
		return c, retry, errors.New("the CA sent no certificate")
	}
	c, err = certificateOf(&chains[0], own)
	return c, retry, err
}

// obtain places an order. A CA may reject a renewal because it does not recognize the certificate that is replaced.
// The order is then placed again without that reference, or the certificate would never be renewed.
func obtain(ctx context.Context, client *acmez.Client, order acmez.OrderParameters) ([]acme.Certificate, error) {
	chains, err := client.ObtainCertificate(ctx, order)
	problem, isProblem := errors.AsType[acme.Problem](err)
	// A problem with a resource means that a validation has failed.
	if order.Replaces == nil || !isProblem || problem.Resource != nil {
		return chains, err
	}
	switch problem.Type {
	case acme.ProblemTypeMalformed, acme.ProblemTypeUnauthorized, acme.ProblemTypeServerInternal:
		order.Replaces = nil
		return client.ObtainCertificate(ctx, order)
	}
	return chains, err
}

// shortLived is the only profile with which Let's Encrypt issues certificates for addresses.
const shortLived = "shortlived"

// profileOf returns the profile for the order of a certificate: the wanted one, which may be empty.
func profileOf(directory acme.Directory, wanted, name string) (string, error) {
	var offered map[string]string
	if directory.Meta != nil {
		offered = directory.Meta.Profiles
	}
	_, ok := offered[wanted]
	_, short := offered[shortLived]
	switch {
	case wanted == "" && short && isAddress(name):
		return shortLived, nil
	case wanted == "" || ok:
		return wanted, nil
	case len(offered) == 0:
		return "", fmt.Errorf("the CA offers no profiles, so %q is not available: remove --acme-profile", wanted)
	}
	return "", fmt.Errorf(
		"the CA has no profile %q, only %s: change --acme-profile",
		wanted,
		strings.Join(slices.Sorted(maps.Keys(offered)), ", "),
	)
}

// awaitAccount waits until the authority knows the account, but not for long.
func (a *authority) awaitAccount(ctx context.Context, client *acme.Client, key string) {
	signer, err := parseKey(key)
	end := time.Now().Add(bindingWait)
	for err == nil && !a.isRegistered(key) && time.Now().Before(end) {
		_, missing := client.GetAccount(ctx, acme.Account{PrivateKey: signer})
		if !isUnknownAccount(missing) {
			return
		}
		loop.Pause(ctx, bindingLook)
	}
}

func (a *authority) isRegistered(key string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.account.Location != "" && a.accountKey == key
}

// register returns the account with this key. If the authority does not know it, it is created.
func (a *authority) register(ctx context.Context, client *acme.Client, key string) (acme.Account, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.account.Location != "" && a.accountKey == key {
		return a.account, nil
	}
	signer, err := parseKey(key)
	if err != nil {
		return acme.Account{}, fmt.Errorf("read the account key: %w", err)
	}
	known := acme.Account{PrivateKey: signer}
	account, err := client.GetAccount(ctx, known)
	if _, refused := errors.AsType[acme.Problem](err); refused {
		if account, err = a.create(ctx, client, signer); err != nil {
			// Another node may have used the binding meanwhile.
			if opened, missing := client.GetAccount(ctx, known); missing == nil {
				account = opened
				err = nil
			}
		}
	}
	if err != nil {
		return acme.Account{}, accountError{fmt.Errorf("register the account: %w", err)}
	}
	a.account = account
	a.accountKey = key
	return account, nil
}

// create opens an account.
func (a *authority) create(ctx context.Context, client *acme.Client, signer crypto.Signer) (acme.Account, error) {
	account := acme.Account{PrivateKey: signer, TermsOfServiceAgreed: true}
	if a.settings.Email != "" {
		account.Contact = []string{"mailto:" + a.settings.Email}
	}
	if a.settings.KeyID != "" {
		binding := acme.EAB{KeyID: a.settings.KeyID, MACKey: string(a.settings.MACKey)}
		if err := account.SetExternalAccountBinding(ctx, client, binding); err != nil {
			return acme.Account{}, fmt.Errorf("bind it: %w", err)
		}
	}
	return client.NewAccount(ctx, account)
}

func isUnknownAccount(err error) bool {
	problem, ok := errors.AsType[acme.Problem](err)
	return ok && problem.Type == acme.ProblemTypeAccountDoesNotExist
}

// forgetAccount has the account registered again if the authority does not know it, as after a
// private authority was installed anew.
func (a *authority) forgetAccount(err error) {
	if isUnknownAccount(err) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.account = acme.Account{}
	}
}

// renewalWindow returns when the authority wants a certificate to be renewed (RFC 9773); ok is
// false if it does not say.
func (a *authority) renewalWindow(ctx context.Context, leaf *x509.Certificate) (from, until time.Time, ok bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	client, _ := a.clientThrough(newValidations(cancelOnRefusal{a.transport, cancel}))
	info, err := client.GetRenewalInfo(ctx, leaf)
	return info.SuggestedWindow.Start, info.SuggestedWindow.End, err == nil && info.HasWindow()
}

// cancelOnRefusal calls cancel after a response with a 4xx status. A CA refuses questions about the certificates of
// other CAs, and acmez would repeat each question for seven seconds.
type cancelOnRefusal struct {
	http.RoundTripper

	cancel func()
}

// RoundTrip implements http.RoundTripper.
func (c cancelOnRefusal) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := c.RoundTripper.RoundTrip(request)
	if err == nil && response.StatusCode/100 == 4 {
		c.cancel()
	}
	return response, err
}

// certificateOf returns the record of a new certificate. It is renewed when the authority wants
// it, else after about two thirds of its life.
func certificateOf(from *acme.Certificate, key *ecdsa.PrivateKey) (issuance.Certificate, error) {
	encoded, err := encodeKey(key)
	if err != nil {
		return issuance.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(from.ChainPEM, []byte(encoded))
	if err != nil {
		return issuance.Certificate{}, fmt.Errorf("read the new certificate: %w", err)
	}
	c := issuance.Certificate{
		Chain: string(from.ChainPEM),
		Key:   encoded,
		Life:  issuance.Life{From: pair.Leaf.NotBefore, Until: pair.Leaf.NotAfter},
	}
	life := c.Until.Sub(c.From)
	c.Renew = usualRenewal(c.Life)
	if info := from.RenewalInfo; info != nil && info.HasWindow() {
		// A certificate that is renewed at once, again and again, would use up the limits.
		c.Renew = issuance.Between(info.SelectedTime, c.From.Add(life/3), c.LatestRenewal())
	}
	return c, nil
}

// usualRenewal returns a time after about two thirds of a life. It is random, so that not all certificates are renewed at once.
func usualRenewal(l issuance.Life) time.Time {
	life := l.Until.Sub(l.From)
	return l.Until.Add(-life/3 - mathrand.N(max(life/20, 1)))
}

func newKey() (*ecdsa.PrivateKey, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }

// newAccountKey returns a new key in PEM.
func newAccountKey() (string, error) {
	key, err := newKey()
	if err != nil {
		return "", err
	}
	return encodeKey(key)
}

func encodeKey(key crypto.PrivateKey) (string, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return "", fmt.Errorf("encode key: %w", err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})), nil
}

func parseKey(text string) (crypto.Signer, error) {
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return nil, errors.New("no PEM block")
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, err
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, errors.New("not a key for signatures")
	}
	return signer, nil
}
