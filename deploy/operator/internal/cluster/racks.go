package cluster

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/pki"
	"github.com/moldau/moldau/deploy/operator/internal/render"
)

// certificateWaitMax limits how long a scheduled broker waits for a certificate with the address of its host.
const certificateWaitMax = 30 * time.Second

// racks creates the ConfigMap from which a scheduled broker reads its rack and its host's address. It is a separate
// controller, so that a long pass of a cluster does not delay the start of a pod.
type racks struct{ *reconciler }

// Reconcile implements reconcile.ObjectReconciler.
func (r *racks) Reconcile(ctx context.Context, pod *corev1.Pod) (reconcile.Result, error) {
	name, label := pod.Annotations[render.AnnotationRack], pod.Annotations[render.AnnotationRackLabel]
	if name == "" || pod.Spec.NodeName == "" || pod.DeletionTimestamp != nil || containerStatus(pod).State.Running != nil {
		return reconcile.Result{}, nil
	}
	var node corev1.Node
	if err := r.kube.Get(ctx, client.ObjectKey{Name: pod.Spec.NodeName}, &node); err != nil {
		return reconcile.Result{}, err
	}
	host := render.HostOf(&node)
	if r.awaitsCertificate(ctx, pod, host) {
		return reconcile.Result{RequeueAfter: time.Second}, nil
	}
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	rack := node.Labels[cmp.Or(label, corev1.LabelTopologyZone)]
	if rack == "" && label != "" {
		r.events.Eventf(pod, nil, corev1.EventTypeWarning, "NoRack", "NoRack", "the Kubernetes node %s has no label %s, so the broker has no rack", node.Name, label)
	}
	owner := metav1.OwnerReference{APIVersion: "v1", Kind: "Pod", Name: pod.Name, UID: pod.UID}
	return reconcile.Result{}, client.IgnoreAlreadyExists(r.kube.Create(ctx, &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: pod.Namespace, OwnerReferences: []metav1.OwnerReference{owner}},
		Data:       map[string]string{render.KeyRack: rack, render.KeyNodeAddress: host}, Immutable: new(true),
	}))
}

// awaitsCertificate reports whether a broker would advertise a host that its certificate does not cover
// yet. Java clients do not retry a failed handshake. The cluster's pass reports a lasting problem.
func (r *racks) awaitsCertificate(ctx context.Context, pod *corev1.Pod, host string) bool {
	files := strings.Fields(pod.Annotations[render.AnnotationNodeAddress])
	recent := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && time.Since(c.LastTransitionTime.Time) < certificateWaitMax
	})
	if len(files) == 0 || !recent {
		return false
	}
	var secret corev1.Secret
	key := client.ObjectKey{Namespace: pod.Namespace, Name: render.Names{Cluster: pod.Labels[api.LabelCluster]}.ListenerSecret()}
	return r.kube.Get(ctx, key, &secret) != nil || slices.ContainsFunc(files, func(file string) bool {
		return pki.CheckKeyPair(secret.Data[file], []string{host}, time.Now()) != nil
	})
}
