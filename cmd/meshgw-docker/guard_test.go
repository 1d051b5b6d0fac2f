package main

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/dockertest"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

var (
	draws       = flag.Int("draws", 60, "how many sites the generated tests draw")
	seed        = flag.Uint64("seed", 1, "the seed of the generated tests")
	realTraefik = flag.String("traefik", "", "the Traefik program to compare the oracle with")
)

const requestsPerSite = 50

// listeners has the address of a gateway's listener for each scheme.
type listeners map[string]string

func (h *host) listeners() listeners {
	return listeners{"http": h.node.Listen.HTTP, "https": h.node.Listen.HTTPS}
}

// respond returns the name of the container that responds to a request, or else the status.
func (l listeners) respond(t *testing.T, r *http.Request) string {
	t.Helper()
	r = r.Clone(t.Context())
	r.URL.Host = l[r.URL.Scheme]
	response, err := transport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return strconv.Itoa(response.StatusCode)
	}
	return string(body)
}

// drawnContainer is a container with the meaning of its labels.
type drawnContainer struct {
	*dockertest.Container
	labels  drawnLabels
	texts   []string
	isReady bool
}

// world is two hosts with the containers of many sites.
type world struct {
	t          *testing.T
	hosts      []*host
	sites      []*generator
	containers map[string]*drawnContainer
	latest     map[*generator]*drawnContainer
}

// add starts a container of a site, in a drawn state. Its labels derive from those of the site's previous container.
func (w *world) add(g *generator, h *host) {
	c := &drawnContainer{labels: pick(g, g.traefikLabels, g.traefikLabels, g.traefikLabels, g.ownLabels)(), isReady: true}
	if previous := w.latest[g]; previous != nil {
		c.labels = g.successor(previous.labels)
		if previous.isReady && g.IntN(2) == 0 {
			previous.Stop()
			previous.isReady = false
		}
	}
	c.texts = g.texts(c.labels)
	cfg := replica(fmt.Sprint(g.site, pick(g, "blue", "blue", "green"), "-", len(w.containers)), h.port, c.texts...)
	cfg.Created = 1_800_000_000 + int64(len(w.containers))
	cfg.HasCheck = g.IntN(8) == 0 // the check never passes
	c.isReady = !cfg.HasCheck
	c.Container = h.Run(cfg)
	w.containers[c.Name] = c
	w.latest[g] = c
}

// settle waits until both nodes have what a host has written about its containers so far.
func (w *world) settle(h *host) {
	name := fmt.Sprint("mark", h.config.Name, len(w.containers))
	h.up(name, "meshgw.hosts="+name+".test")
	for _, other := range w.hosts {
		other.await("http://"+name+".test/", name)
	}
}

// check sends drawn requests to drawn nodes.
func (w *world) check() {
	served := 0
	for _, g := range w.sites {
		for range requestsPerSite {
			r := g.request()
			c := w.containers[pick(g, w.hosts...).listeners().respond(w.t, r)]
			if c == nil {
				continue
			}
			served++
			if may, _ := c.labels.admits(r); !may || !c.isReady {
				w.t.Errorf("%s %s with %v has reached %s (ready: %v), whose labels are:\n%s", r.Method, r.URL, r.Header, c.Name, c.isReady, strings.Join(c.texts, "\n"))
				break
			}
		}
	}
	sent := len(w.sites) * requestsPerSite
	w.t.Logf("%d of %d requests have reached a container", served, sent)
	if served < sent/10 {
		w.t.Error("too few requests were served for the test to mean anything")
	}
}

func TestNoRequestReachesAContainerWhoseLabelsDoNotAdmitIt(t *testing.T) {
	t.Parallel()
	a := startTraefikHost(t, "a", nil)
	b := startTraefikHost(t, "b", a)
	w := &world{t: t, hosts: []*host{a, b}, sites: newGenerators(t), containers: map[string]*drawnContainer{}, latest: map[*generator]*drawnContainer{}}
	for _, g := range w.sites {
		for range 1 + g.IntN(3) {
			w.add(g, pick(g, a, b))
		}
	}
	a.follow("--traefik")
	w.settle(a)
	b.follow("--traefik", "--lifetime", "5s")
	w.settle(b)
	w.check()

	b.program.Kill() // its routes stay, and its addresses expire
	for _, g := range w.sites {
		w.add(g, a)
	}
	w.settle(a)
	poll.Until(t, "the addresses of b have expired", func() bool {
		sets, err := a.node.Admin.EndpointSets(t.Context())
		for _, set := range sets {
			if set.Region == "b" && len(set.Addresses) > 0 {
				return false
			}
		}
		return err == nil
	})
	w.check()
}

func TestTheOracleAgreesWithTraefik(t *testing.T) {
	if *realTraefik == "" {
		t.Skip("needs Traefik; make test-traefik runs it")
	}
	t.Parallel()
	engine := dockertest.Start(t)
	port := rig.FreePort(t)
	sites := newGenerators(t)
	var labels []drawnLabels
	for i, g := range sites {
		labels = append(labels, g.traefikLabels())
		engine.Run(replica(g.site, port, g.texts(labels[i])...))
	}
	engine.Run(replica("mark", port, site("mark", "compress", middleware+"compress.compress=true")...))
	traefik := listeners{"http": fmt.Sprint("127.0.0.1:", rig.FreePort(t)), "https": fmt.Sprint("127.0.0.1:", rig.FreePort(t))}
	cmd := exec.Command(*realTraefik, "--global.checknewversion=false", "--providers.docker.endpoint="+engine.Host,
		"--entrypoints.web.address="+traefik["http"], "--entrypoints.websecure.address="+traefik["https"], "--entrypoints.websecure.http.tls=true")
	cmd.Env = []string{"DOCKER_HOST=" + engine.Host}
	nodetest.Run(t, "traefik", cmd)
	poll.Until(t, "Traefik has read the containers", func() bool {
		got, _ := send(traefik["http"], "http://mark.test/")
		return got == "mark"
	})
	served := 0
	for i, g := range sites {
		for range requestsPerSite {
			r := g.request()
			got := traefik.respond(t, r)
			may, must := labels[i].admits(r)
			if got == g.site {
				served++
			}
			if (got == g.site && !may) || (got != g.site && must) {
				t.Errorf("Traefik responds to %s %s with %v with %s, for the labels:\n%s", r.Method, r.URL, r.Header, got, strings.Join(g.texts(labels[i]), "\n"))
				break
			}
		}
	}
	t.Logf("%d of %d requests have reached a container", served, len(sites)*requestsPerSite)
}
