package render

import (
	"fmt"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/decide"
)

// Volume returns the volume claim of a node. It has no owner, so Kubernetes never deletes it
// together with another object.
func (c *Cluster) Volume(n Node, r decide.Record) *corev1.PersistentVolumeClaim {
	claim := &corev1.PersistentVolumeClaim{
		ObjectMeta: c.Meta(c.Names.Volume(n.ID), ComponentNode),
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}, StorageClassName: n.Pool.Storage.Class,
			Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: n.Pool.Storage.Size}},
		},
	}
	claim.Labels[LabelNode], claim.Labels[LabelPool] = fmt.Sprint(n.ID), n.Pool.Name
	SetRecord(claim, r)
	return claim
}

// SetRecord stores a node's record in the annotations of its volume claim.
func SetRecord(claim *corev1.PersistentVolumeClaim, r decide.Record) {
	metav1.SetMetaDataAnnotation(&claim.ObjectMeta, AnnotationRoles, r.Held.String())
	claim.Annotations[AnnotationSettled] = strconv.FormatBool(r.Settled)
}

// RecordOf returns the record that SetRecord has stored.
func RecordOf(claim *corev1.PersistentVolumeClaim) decide.Record {
	return decide.Record{Held: decide.ParseRoles(claim.Annotations[AnnotationRoles]), Settled: claim.Annotations[AnnotationSettled] == "true"}
}

func (c *Cluster) owned(name, component string) metav1.ObjectMeta {
	meta := c.Meta(name, component)
	meta.OwnerReferences = c.Owner()
	return meta
}

func (c *Cluster) service(name, component, portName string, port int32) *corev1.Service {
	return &corev1.Service{ObjectMeta: c.owned(name, component), Spec: corev1.ServiceSpec{
		Selector: c.Selector(component), Ports: []corev1.ServicePort{{Name: portName, Port: port, TargetPort: intstr.FromInt32(port)}},
	}}
}

// Services returns the Service that gives each node its DNS name, and the Service for clients.
func (c *Cluster) Services() (nodes, bootstrap *corev1.Service) {
	nodes, bootstrap = c.service(c.nodes(), ComponentNode, "metrics", httpPort), c.service(c.bootstrap(), ComponentNode, "clients", ClientPort)
	// The nodes must reach each other before they can become ready.
	nodes.Spec.ClusterIP, nodes.Spec.PublishNotReadyAddresses = corev1.ClusterIPNone, true
	bootstrap.Spec.Selector[labelBroker] = "true"
	// A service mesh routes only the declared ports, and reads their protocol from the name.
	nodes.Spec.Ports = append(nodes.Spec.Ports,
		corev1.ServicePort{Name: "tcp-clients", Port: ClientPort, TargetPort: intstr.FromInt32(ClientPort)},
		corev1.ServicePort{Name: "tcp-controller", Port: ControllerPort, TargetPort: intstr.FromInt32(ControllerPort)})
	for _, l := range c.Spec.Listeners {
		if l.Type == api.Internal {
			nodes.Spec.Ports = append(nodes.Spec.Ports, corev1.ServicePort{Name: portName(l), Port: l.Port, TargetPort: intstr.FromInt32(l.Port)})
			bootstrap.Spec.Ports = append(bootstrap.Spec.Ports, corev1.ServicePort{Name: portName(l), Port: l.Port, TargetPort: intstr.FromString(portName(l))})
		}
	}
	return nodes, bootstrap
}

// DisruptionBudget returns the budget that keeps a number of nodes running. Kubernetes supports
// only an absolute minimum for pods that belong to a custom resource.
func (c *Cluster) DisruptionBudget(minAvailable int) *policyv1.PodDisruptionBudget {
	budget := c.budget(c.nodes(), ComponentNode)
	budget.Spec.MinAvailable = new(intstr.FromInt(minAvailable))
	// An unready node may only be lagging. It must keep running while a second node is unready.
	budget.Spec.UnhealthyPodEvictionPolicy = new(policyv1.IfHealthyBudget)
	return budget
}

// budget returns a budget that protects only ready pods, so that a crashing pod does not block the drain of its host.
func (c *Cluster) budget(name, component string) *policyv1.PodDisruptionBudget {
	return &policyv1.PodDisruptionBudget{ObjectMeta: c.owned(name, component), Spec: policyv1.PodDisruptionBudgetSpec{
		Selector: &metav1.LabelSelector{MatchLabels: c.Selector(component)}, UnhealthyPodEvictionPolicy: new(policyv1.AlwaysAllow),
	}}
}
