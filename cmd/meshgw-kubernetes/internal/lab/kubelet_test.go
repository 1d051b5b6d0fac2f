//go:build kubernetes

package lab

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"math/big"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"

	"github.com/meshgw/meshgw/test/poll"
)

const (
	machine  = "lab"
	logsPort = 10250
	farewell = 2 * time.Second // that a pod runs on after it has left its EndpointSlice, as with a preStop hook that sleeps
)

// kubelet runs all pods of the cluster: each is the suite's echo server.
type kubelet struct {
	lab *lab

	mu   sync.Mutex // guards the rest
	last int
	pods map[types.UID]*exec.Cmd
	logs map[string]*podLog // by namespace/name
}

// run registers the machine, and runs pods until ctx ends.
func (k *kubelet) run(ctx context.Context) error {
	k.pods, k.logs = map[types.UID]*exec.Cmd{}, map[string]*podLog{}
	nodes := k.lab.client.CoreV1().Nodes()
	node, err := nodes.Create(ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: machine}}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	node.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: nodeAddress}}
	node.Status.DaemonEndpoints.KubeletEndpoint.Port = logsPort
	if _, err := nodes.UpdateStatus(ctx, node, metav1.UpdateOptions{}); err != nil {
		return err
	}
	if err := k.serveLogs(); err != nil {
		return err
	}
	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(k.lab.client.CoreV1().RESTClient(), "pods", "", fields.Everything()), ObjectType: new(corev1.Pod),
		Handler: cache.ResourceEventHandlerFuncs{
			AddFunc: func(o any) {
				pod := o.(*corev1.Pod)
				go func() {
					if err := k.start(ctx, pod); err != nil && ctx.Err() == nil && !apierrors.IsNotFound(err) {
						log.Printf("pod %s/%s: %v", pod.Namespace, pod.Name, err)
					}
				}()
			},
			UpdateFunc: func(_, o any) {
				if pod := o.(*corev1.Pod); pod.DeletionTimestamp != nil {
					go k.stop(ctx, pod)
				}
			},
		},
	})
	go informer.RunWithContext(ctx)
	return nil
}

func (k *kubelet) start(ctx context.Context, pod *corev1.Pod) error {
	k.mu.Lock()
	k.last++
	n := k.last
	k.mu.Unlock()
	ip := fmt.Sprintf("10.244.%d.%d", 1+n/250, 1+n%250)
	if pod.Spec.NodeName == "" { // there is no scheduler
		binding := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: pod.Name, Namespace: pod.Namespace, UID: pod.UID}, Target: corev1.ObjectReference{Kind: "Node", Name: machine}}
		if err := k.lab.client.CoreV1().Pods(pod.Namespace).Bind(ctx, binding, metav1.CreateOptions{}); err != nil {
			return err
		}
	}
	env, err := k.environment(ctx, pod)
	if err != nil {
		return err
	}
	output := new(podLog)
	cmd := exec.Command(filepath.Join(k.lab.bin, "echo-basic"))
	cmd.Env, cmd.Stdout, cmd.Stderr = env, output, output
	if err := startAt(cmd, fmt.Sprintf("pod%d", n), ip); err != nil {
		return err
	}
	k.mu.Lock()
	k.pods[pod.UID], k.logs[pod.Namespace+"/"+pod.Name] = cmd, output
	k.mu.Unlock()
	if err := poll.Wait(ctx, 20*time.Second, "the pod accepts connections", func() error {
		c, err := net.DialTimeout("tcp", ip+":3000", time.Second)
		if err == nil {
			err = c.Close()
		}
		return err
	}); err != nil {
		return err
	}
	return k.setReady(ctx, pod, ip)
}

func (k *kubelet) stop(ctx context.Context, pod *corev1.Pod) {
	k.mu.Lock()
	cmd := k.pods[pod.UID]
	delete(k.pods, pod.UID)
	k.mu.Unlock()
	if cmd != nil {
		time.Sleep(farewell)
		_ = cmd.Process.Kill()
	}
	now := int64(0)
	_ = k.lab.client.CoreV1().Pods(pod.Namespace).Delete(ctx, pod.Name, metav1.DeleteOptions{GracePeriodSeconds: &now, Preconditions: &metav1.Preconditions{UID: &pod.UID}})
}

// environment returns the variables of a pod. Nothing is mounted: those that name a file of a volume name the real
// place.
func (k *kubelet) environment(ctx context.Context, pod *corev1.Pod) (env []string, err error) {
	container, places := pod.Spec.Containers[0], map[string]string{}
	for _, volume := range pod.Spec.Volumes {
		folder := filepath.Join(k.lab.dir, "volumes", string(pod.UID), volume.Name)
		if err := os.MkdirAll(folder, 0o700); err != nil {
			return nil, err
		}
		if err := poll.Wait(ctx, time.Minute, "the files of a volume are there", func() error { // the suite makes them after the pod
			return k.write(ctx, &volume, pod.Namespace, folder)
		}); err != nil {
			return nil, err
		}
		for _, mount := range container.VolumeMounts {
			if mount.Name == volume.Name {
				places[mount.MountPath+"/"] = folder + "/"
			}
		}
	}
	for _, variable := range container.Env {
		value := variable.Value
		if from := variable.ValueFrom; from != nil && from.FieldRef != nil {
			value = map[string]string{"metadata.name": pod.Name, "metadata.namespace": pod.Namespace}[from.FieldRef.FieldPath]
		}
		for mounted, real := range places {
			if rest, ok := strings.CutPrefix(value, mounted); ok {
				value = real + rest
			}
		}
		env = append(env, variable.Name+"="+value)
	}
	return env, nil
}

// write writes the files of a volume with a Secret or a ConfigMap.
func (k *kubelet) write(ctx context.Context, volume *corev1.Volume, namespace, folder string) error {
	files, items := map[string][]byte{}, []corev1.KeyToPath(nil)
	switch from := k.lab.client.CoreV1(); {
	case volume.Secret != nil:
		secret, err := from.Secrets(namespace).Get(ctx, volume.Secret.SecretName, metav1.GetOptions{})
		if err != nil {
			return err
		}
		files, items = secret.Data, volume.Secret.Items
	case volume.ConfigMap != nil:
		configMap, err := from.ConfigMaps(namespace).Get(ctx, volume.ConfigMap.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		for key, text := range configMap.Data {
			files[key] = []byte(text)
		}
		items = volume.ConfigMap.Items
	}
	for _, item := range items {
		if err := os.WriteFile(filepath.Join(folder, item.Path), files[item.Key], 0o600); err != nil {
			return err
		}
	}
	return nil
}

func (k *kubelet) setReady(ctx context.Context, pod *corev1.Pod, ip string) error {
	now, pods := metav1.Now(), k.lab.client.CoreV1().Pods(pod.Namespace)
	for {
		pod, err := pods.Get(ctx, pod.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, StartTime: &now, PodIP: ip, PodIPs: []corev1.PodIP{{IP: ip}}}
		for _, kind := range []corev1.PodConditionType{corev1.PodScheduled, corev1.PodInitialized, corev1.ContainersReady, corev1.PodReady} {
			pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{Type: kind, Status: corev1.ConditionTrue, LastTransitionTime: now})
		}
		container := pod.Spec.Containers[0]
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{
			Name: container.Name, Image: container.Image, Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: now}},
		}}
		if _, err = pods.UpdateStatus(ctx, pod, metav1.UpdateOptions{}); !apierrors.IsConflict(err) {
			return err
		}
	}
}

// serveLogs answers the API server when a test reads the logs of a pod, as those of mirrors do.
func (k *kubelet) serveLogs() error {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &private.PublicKey, private)
	if err != nil {
		return err
	}
	ln, err := tls.Listen("tcp", fmt.Sprintf("%s:%d", nodeAddress, logsPort), &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}})
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /containerLogs/{namespace}/{pod}/{container}", func(w http.ResponseWriter, r *http.Request) {
		since, _ := time.Parse(time.RFC3339, r.FormValue("sinceTime")) // without one all lines
		k.mu.Lock()
		output := k.logs[r.PathValue("namespace")+"/"+r.PathValue("pod")]
		k.mu.Unlock()
		if output != nil {
			_, _ = w.Write(output.since(since))
		}
	})
	go http.Serve(ln, mux)
	return nil
}

// podLog is what a pod has written, and when.
type podLog struct {
	mu    sync.Mutex
	lines []logLine
}

type logLine struct {
	at   time.Time
	text []byte
}

// Write implements io.Writer.
func (l *podLog) Write(text []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, logLine{time.Now(), bytes.Clone(text)})
	return len(text), nil
}

func (l *podLog) since(from time.Time) (all []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range l.lines {
		if !line.at.Before(from) {
			all = append(all, line.text...)
		}
	}
	return all
}
