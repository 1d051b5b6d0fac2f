//go:build kubernetes

package lab

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"strconv"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	balancerNetwork = "10.250.0.0/16"
	usableAddress   = "10.250.255.1" // that a Service may ask for
	unusableAddress = "192.0.2.1"
)

// balancer gives each Service of type LoadBalancer an address, and forwards its ports to the nodes.
type balancer struct {
	lab  *lab
	open map[types.UID]*balanced
	last int
}

type balanced struct {
	wanted    string // address that the Service asks for; empty = any
	address   string
	listeners map[int32]net.Listener // by port of the Service
	targets   map[int32]int32
}

func (b *balancer) start(ctx context.Context) error {
	b.open = map[types.UID]*balanced{}
	go b.run(ctx)
	return nil
}

func (b *balancer) run(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		services, err := b.lab.client.CoreV1().Services("meshgw").List(ctx, metav1.ListOptions{})
		if err != nil {
			continue // the API server is away
		}
		alive := map[types.UID]bool{}
		for i := range services.Items {
			if s := &services.Items[i]; s.Spec.Type == corev1.ServiceTypeLoadBalancer {
				alive[s.UID] = true
				if err := b.balance(ctx, s); err != nil && ctx.Err() == nil {
					log.Printf("load balancer: %s: %v", s.Name, err)
				}
			}
		}
		for uid, s := range b.open {
			if !alive[uid] {
				s.close()
				delete(b.open, uid)
			}
		}
	}
}

func (s *balanced) close() {
	for _, ln := range s.listeners {
		_ = ln.Close()
	}
}

func (b *balancer) balance(ctx context.Context, s *corev1.Service) error {
	at := b.open[s.UID]
	if at != nil && at.wanted != s.Spec.LoadBalancerIP {
		at.close()
		at, s.Status.LoadBalancer.Ingress = nil, nil
	}
	if s.Spec.LoadBalancerIP == unusableAddress {
		return nil
	}
	if at == nil {
		b.last++
		at = &balanced{address: fmt.Sprintf("10.250.%d.%d", b.last/250, 1+b.last%250), listeners: map[int32]net.Listener{}, targets: map[int32]int32{}}
		at.wanted = s.Spec.LoadBalancerIP
		if at.wanted != "" {
			at.address = at.wanted
		}
		b.open[s.UID] = at
	}
	wanted := map[int32]int32{}
	for _, p := range s.Spec.Ports {
		wanted[p.Port] = p.TargetPort.IntVal
	}
	for port, ln := range at.listeners {
		if wanted[port] != at.targets[port] {
			_ = ln.Close()
			delete(at.listeners, port)
		}
	}
	for port, target := range wanted {
		if at.listeners[port] == nil {
			ln, err := net.Listen("tcp", fmt.Sprintf("%s:%d", at.address, port))
			if err != nil {
				return err
			}
			at.listeners[port], at.targets[port] = ln, target
			go b.forward(ln, target)
		}
	}
	if len(s.Status.LoadBalancer.Ingress) > 0 {
		return nil
	}
	s.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: at.address}}
	_, err := b.lab.client.CoreV1().Services(s.Namespace).UpdateStatus(ctx, s, metav1.UpdateOptions{})
	return err
}

func (b *balancer) forward(ln net.Listener, target int32) {
	for turn := 0; ; turn++ {
		c, err := ln.Accept()
		if err != nil {
			return
		}
		go func() {
			defer c.Close()
			node, err := net.Dial("tcp", net.JoinHostPort(nodeAt(1+turn%nodes), strconv.Itoa(int(target))))
			if err != nil {
				return
			}
			defer node.Close()
			var both sync.WaitGroup
			copyTo := func(to, from net.Conn) {
				_, _ = io.Copy(to, from)
				_ = to.(*net.TCPConn).CloseWrite()
			}
			both.Go(func() { copyTo(node, c) })
			both.Go(func() { copyTo(c, node) })
			both.Wait()
		}()
	}
}
