package source

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/api"
)

// Values are the endpoint sets or the secrets that a controller owns in the mesh. They are not safe for concurrent use.
type Values struct {
	// Known has the values as the mesh reports them, by name. The controller sets it whenever it has read the mesh.
	Known map[string]string

	kind   string // the KIND in object IDs
	told   func(content string) string
	write  func(ctx context.Context, name, content string) error
	delete func(ctx context.Context, name string) error
}

// EndpointSets returns a writer of sets, whose content is their addresses, separated by spaces. Each write has
// the options in template, such as a lifetime.
func EndpointSets(client *api.Client, template api.EndpointSetRequest) Values {
	return Values{
		kind: "endpoint-set",
		told: func(addresses string) string { return addresses },
		write: func(ctx context.Context, name, addresses string) error {
			request := template
			request.Name = name
			request.Addresses = strings.Fields(addresses)
			_, err := client.PutEndpointSet(ctx, request)
			return err
		},
		delete: func(ctx context.Context, name string) error {
			_, err := client.RemoveEndpointSet(ctx, name)
			return err
		},
	}
}

// Secrets returns a writer of secrets. The mesh reports a secret by its SHA-256 hash.
func Secrets(client *api.Client) Values {
	return Values{
		kind: "secret",
		told: func(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) },
		write: func(ctx context.Context, name, content string) error {
			_, err := client.PutSecret(ctx, api.SecretRequest{Name: name, Content: content})
			return err
		},
		delete: func(ctx context.Context, name string) error {
			_, err := client.RemoveSecret(ctx, name)
			return err
		},
	}
}

const atOnce = 64 // concurrent requests share one write to the node's disk

// Put writes the values that the mesh lacks. If the mesh rejects a value, Put records the reason in refused.
func (v *Values) Put(ctx context.Context, want, refused map[string]string) error {
	var changed []string
	for name, content := range want {
		if known, ok := v.Known[name]; !ok || known != v.told(content) {
			changed = append(changed, name)
		}
	}
	var (
		writing errgroup.Group
		mu      sync.Mutex // guards v.Known and refused
	)
	writing.SetLimit(atOnce)
	for _, name := range changed {
		writing.Go(func() error {
			err := v.write(ctx, name, want[name])
			mu.Lock()
			defer mu.Unlock()
			switch problem, _ := errors.AsType[*api.Problem](err); {
			case err == nil:
				v.Known[name] = v.told(want[name])
			case problem != nil &&
				(problem.Status == http.StatusUnprocessableEntity || problem.Status == http.StatusConflict):
				refused[v.kind+"/"+name] = problem.Error()
			default:
				return fmt.Errorf("write %s %s: %w", v.kind, name, err)
			}
			return nil
		})
	}
	return writing.Wait()
}

// RemoveOthers removes the values that are not wanted any more.
func (v *Values) RemoveOthers(ctx context.Context, want map[string]string) error {
	for name := range v.Known {
		if _, isWanted := want[name]; isWanted {
			continue
		}
		err := v.delete(ctx, name)
		switch problem, _ := errors.AsType[*api.Problem](err); {
		case problem != nil && problem.Status == http.StatusConflict: // an object still uses it; the next write tries again
		case err == nil, problem != nil && problem.Status == http.StatusNotFound:
			delete(v.Known, name)
		default:
			return fmt.Errorf("remove %s %s: %w", v.kind, name, err)
		}
	}
	return nil
}
