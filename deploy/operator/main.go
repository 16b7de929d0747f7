// Command operator runs Moldau clusters, topics, users and connectors on Kubernetes. See
// docs/how-to/run-the-operator.md and ADR 0061.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	kubescheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/manager/signals"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/cluster"
	"github.com/moldau/moldau/deploy/operator/internal/managed"
	"github.com/moldau/moldau/deploy/operator/internal/render"
)

// options holds the flags.
type options struct {
	namespaces, domain, metrics, health, leaseNamespace string
}

func main() {
	var o options
	flag.StringVar(&o.namespaces, "namespaces", "", "comma-separated namespaces to watch (default all)")
	flag.StringVar(&o.domain, "cluster-domain", "cluster.local", "DNS domain of the Kubernetes cluster")
	flag.StringVar(&o.metrics, "metrics-listen", ":8080", "address of /metrics, or 0 to disable it")
	flag.StringVar(&o.health, "health-listen", ":8081", "address of /healthz and /readyz, or 0 to disable them")
	flag.StringVar(&o.leaseNamespace, "lease-namespace", "", "namespace of the Lease for the leader election (default the pod's namespace)")
	if flag.Parse(); flag.NArg() > 0 {
		fmt.Fprintf(os.Stderr, "moldau-operator: unexpected argument %q\n", flag.Arg(0))
		os.Exit(2)
	}
	logger := logr.FromSlogHandler(slog.NewTextHandler(os.Stderr, nil))
	log.SetLogger(logger)
	klog.SetLogger(logger)
	if err := run(signals.SetupSignalHandler(), o); err != nil {
		fmt.Fprintln(os.Stderr, "moldau-operator:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	scheme := runtime.NewScheme()
	rest, err := config.GetConfig()
	if err := errors.Join(err, kubescheme.AddToScheme(scheme), api.AddToScheme(scheme)); err != nil {
		return err
	}
	m, err := manager.New(rest, manager.Options{
		Scheme: scheme, Cache: o.cache(), Metrics: server.Options{BindAddress: o.metrics}, HealthProbeBindAddress: o.health,
		// Two active operators could each stop a node, so the election cannot be disabled.
		LeaderElection: true, LeaderElectionID: "moldau-operator", LeaderElectionNamespace: o.leaseNamespace, LeaderElectionReleaseOnCancel: true,
		// With the default deadline of ten seconds, a slow API server restarts the operator.
		LeaseDuration: new(30 * time.Second), RenewDeadline: new(25 * time.Second), RetryPeriod: new(3 * time.Second),
	})
	if err != nil {
		return err
	}
	kube, err := client.New(rest, client.Options{Scheme: scheme, Mapper: m.GetRESTMapper(), HTTPClient: m.GetHTTPClient()})
	if err != nil {
		return err
	}
	if err := errors.Join(
		cluster.Register(m, kube, o.domain, o.home()), managed.Register(ctx, m, kube, o.domain),
		m.AddHealthzCheck("ping", healthz.Ping), m.AddReadyzCheck("ping", healthz.Ping),
	); err != nil {
		return err
	}
	return m.Start(ctx)
}

// home returns the namespace of the operator's pod. An operator outside a pod must have --lease-namespace.
func (o options) home() string {
	name, err := os.ReadFile("/var/run/secrets/kubernetes.io/serviceaccount/namespace")
	if err != nil {
		return o.leaseNamespace
	}
	return strings.TrimSpace(string(name))
}

// cache limits the watches to the selected namespaces, and to the pods and claims of nodes.
func (o options) cache() cache.Options {
	nodes := cache.ByObject{Label: labels.SelectorFromSet(labels.Set{render.LabelComponent: render.ComponentNode})}
	c := cache.Options{ByObject: map[client.Object]cache.ByObject{&corev1.Pod{}: nodes, &corev1.PersistentVolumeClaim{}: nodes}}
	for name := range strings.FieldsSeq(strings.ReplaceAll(o.namespaces, ",", " ")) {
		if c.DefaultNamespaces == nil {
			c.DefaultNamespaces = map[string]cache.Config{}
		}
		c.DefaultNamespaces[name] = cache.Config{}
	}
	return c
}
