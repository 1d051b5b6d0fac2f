package certificates

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/mholt/acmez/v3/acme"
)

var errNoRevocation = errors.New("the CA does not support revocation")

// revoke has the authority revoke a certificate, because its key may be known. It signs with that key,
// which every account may do.
func (a *authority) revoke(ctx context.Context, leaf []byte, key string) error {
	certificate, err := x509.ParseCertificate(leaf)
	if err != nil {
		return fmt.Errorf("read the old certificate: %w", err)
	}
	signer, err := parseKey(key)
	if err != nil {
		return fmt.Errorf("read the old key: %w", err)
	}
	client, _ := a.client()
	directory, err := client.GetDirectory(ctx)
	switch {
	case err != nil:
		return err
	case directory.RevokeCert == "":
		return errNoRevocation
	}
	err = client.RevokeCertificate(ctx, acme.Account{}, certificate, signer, acme.ReasonKeyCompromise)
	if problem, ok := errors.AsType[acme.Problem](err); ok && problem.Type == acme.ProblemTypeAlreadyRevoked {
		return nil
	}
	return err
}

// closeAccount deactivates the account with this key.
func (a *authority) closeAccount(ctx context.Context, key string) error {
	signer, err := parseKey(key)
	if err != nil {
		return fmt.Errorf("read the old account key: %w", err)
	}
	client, _ := a.client()
	known, err := client.GetAccount(ctx, acme.Account{PrivateKey: signer})
	if isUnknownAccount(err) {
		return nil
	}
	if err == nil {
		closed := acme.Account{PrivateKey: signer, Location: known.Location, Status: acme.StatusDeactivated}
		_, err = client.UpdateAccount(ctx, closed)
	}
	return err
}
