package render

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/moldau/moldau/deploy/operator/internal/api"
)

const (
	// AnyBroker takes the place of a node ID for the bootstrap Service of a listener.
	AnyBroker int32 = -1
	// NodeAddress is the host that stands for the address of a pod's Kubernetes node. The kubelet expands it.
	NodeAddress = "$(" + nodeAddressVariable + ")"

	nodeAddressVariable = "NODE_ADDRESS"
)

// Address is an address of a listener for its clients.
type Address struct {
	Host string
	Port int32
}

// String returns the address as HOST:PORT.
func (a Address) String() string { return net.JoinHostPort(a.Host, fmt.Sprint(a.Port)) }

// KeyPairFile returns the key of a listener's key pair in the ListenerSecret.
func KeyPairFile(l api.Listener) string { return l.Name + ".pem" }

// ClientCAFile returns the key of a listener's trusted CAs in the ListenerSecret.
func ClientCAFile(l api.Listener) string { return l.Name + "-clients.crt" }

// HasKeyPair reports whether a listener has its own certificate instead of the nodes' certificate.
func HasKeyPair(l api.Listener) bool { return l.Type != api.Internal || l.TLSSecretName != "" }

// ReadsFile reports whether a node needs a key of the ListenerSecret to start.
func ReadsFile(pod *corev1.Pod, key string) bool {
	return slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Args, func(arg string) bool { return strings.HasSuffix(arg, "="+listenersDir+"/"+key) })
	})
}

func portName(l api.Listener) string { return "tcp-" + l.Name }

// ListenerServiceName returns the name of a listener's Service for a broker or for AnyBroker.
func (n Names) ListenerServiceName(l api.Listener, id int32) string {
	if id == AnyBroker {
		return n.Cluster + "-" + l.Name + "-bootstrap"
	}
	return fmt.Sprintf("%s-%s-%d", n.Cluster, l.Name, id)
}

// Endpoint returns the settings of a listener's Service. The host is empty unless the spec chooses it.
func (c *Cluster) Endpoint(l api.Listener, id int32) api.Endpoint {
	e := l.Brokers[id]
	if id == AnyBroker {
		e = l.Bootstrap
	}
	if e.Host == "" && l.Domain != "" {
		e.Host = c.ListenerServiceName(l, id) + "." + l.Domain
		e.Annotations = merge(map[string]string{"external-dns.alpha.kubernetes.io/hostname": e.Host}, e.Annotations)
	}
	return e
}

// ListenerService returns a Service of a listener that is not internal.
func (c *Cluster) ListenerService(l api.Listener, id int32) *corev1.Service {
	e := c.Endpoint(l, id)
	s := &corev1.Service{ObjectMeta: c.owned(c.ListenerServiceName(l, id), ComponentListener), Spec: corev1.ServiceSpec{
		Type: map[string]corev1.ServiceType{
			api.ClusterIP: corev1.ServiceTypeClusterIP, api.NodePort: corev1.ServiceTypeNodePort, api.LoadBalancer: corev1.ServiceTypeLoadBalancer,
		}[l.Type],
		Selector: c.Selector(ComponentNode),
		// The named port excludes the pods that do not have the listener yet.
		Ports:                    []corev1.ServicePort{{Name: portName(l), Port: cmp.Or(e.Port, l.Port), TargetPort: intstr.FromString(portName(l)), NodePort: e.NodePort}},
		ExternalTrafficPolicy:    corev1.ServiceExternalTrafficPolicy(l.Service.ExternalTrafficPolicy),
		LoadBalancerIP:           e.LoadBalancerIP,
		LoadBalancerClass:        l.Service.LoadBalancerClass,
		LoadBalancerSourceRanges: l.Service.LoadBalancerSourceRanges,
	}}
	s.Labels = merge(l.Service.Labels, s.Labels)
	s.Annotations = merge(l.Service.Annotations, e.Annotations)
	s.Spec.Selector[labelBroker] = "true"
	if id != AnyBroker {
		s.Spec.Selector[LabelNode] = fmt.Sprint(id)
		s.Spec.PublishNotReadyAddresses = true // a broker can lead partitions before the kubelet finds it ready
	}
	return s
}

// ListenerAddress returns the address of a broker or of AnyBroker, and whether clients can use it
// yet. stored is the Service as Kubernetes has it, or nil.
func (c *Cluster) ListenerAddress(l api.Listener, id int32, stored *corev1.Service) (a Address, known bool) {
	e := c.Endpoint(l, id)
	switch {
	case l.Type == api.Internal && id == AnyBroker:
		a = Address{c.host(c.bootstrap()), l.Port}
	case l.Type == api.Internal:
		a = Address{c.Names.Pod(id) + "." + c.host(c.nodes()), l.Port}
	case stored == nil || len(stored.Spec.Ports) == 0:
		return a, false
	case l.Type == api.NodePort:
		a = Address{NodeAddress, stored.Spec.Ports[0].NodePort}
	case l.Type == api.ClusterIP:
		a = Address{c.host(stored.Name), l.Port}
	default:
		a.Port = l.Port
		// The order of several addresses can change, which must not restart the broker.
		var hosts []string
		for _, ingress := range stored.Status.LoadBalancer.Ingress {
			hosts = append(hosts, cmp.Or(ingress.Hostname, ingress.IP))
		}
		slices.SortFunc(hosts, func(a, b string) int { // IPv6 addresses come last
			return cmp.Or(cmp.Compare(strings.Count(a, ":"), strings.Count(b, ":")), cmp.Compare(a, b))
		})
		a.Host = cmp.Or(hosts...)
	}
	a = Address{cmp.Or(e.Host, a.Host), cmp.Or(e.Port, a.Port)}
	return a, a.Host != "" && a.Port != 0
}

// HostOf returns the external address of a Kubernetes node, or else its internal address.
func HostOf(node *corev1.Node) string {
	for _, kind := range []corev1.NodeAddressType{corev1.NodeExternalIP, corev1.NodeExternalDNS, corev1.NodeInternalIP, corev1.NodeInternalDNS} {
		for _, a := range node.Status.Addresses {
			if a.Type == kind && a.Address != "" {
				return a.Address
			}
		}
	}
	return node.Name
}

// listenersOf returns the additional listeners that a node opens.
func (c *Cluster) listenersOf(n Node) []api.Listener {
	return slices.DeleteFunc(slices.Clone(c.Spec.Listeners), func(l api.Listener) bool {
		_, known := n.Addresses[l.Name]
		return !known || !n.isBroker()
	})
}

// addListenerProperties adds the additional listeners to the properties of a node.
func (c *Cluster) addListenerProperties(p map[string]string, n Node) {
	for _, l := range c.listenersOf(n) {
		name, prefix, protocol := strings.ToUpper(l.Name), "listener.name."+l.Name+".", "SASL_SSL"
		if HasKeyPair(l) {
			p[prefix+"ssl.keystore.location"] = listenersDir + "/" + KeyPairFile(l)
		}
		switch l.Authentication.Type {
		case api.MutualTLS:
			protocol = "SSL"
			p[prefix+"ssl.client.auth"] = "required"
			p[prefix+"ssl.truststore.location"] = listenersDir + "/" + ClientCAFile(l)
		case api.OAuth:
			p[prefix+"sasl.enabled.mechanisms"] = "OAUTHBEARER"
			p[prefix+"sasl.oauthbearer.expected.issuer"] = l.Authentication.Issuer
			p[prefix+"sasl.oauthbearer.expected.audience"] = l.Authentication.Audience
		}
		for property, value := range l.Config {
			p[prefix+property] = value.Text
		}
		p["listeners"] += fmt.Sprintf(",%s://:%d", name, l.Port)
		p[advertisedListeners] += fmt.Sprintf(",%s://%s", name, n.Addresses[l.Name])
		p["listener.security.protocol.map"] += "," + name + ":" + protocol
	}
}

// addListeners gives a pod the ports and the files of the additional listeners.
func (c *Cluster) addListeners(pod *corev1.Pod, n Node) {
	listeners, container := c.listenersOf(n), &pod.Spec.Containers[0]
	if len(listeners) == 0 {
		return
	}
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "listeners", VolumeSource: corev1.VolumeSource{
		Secret: &corev1.SecretVolumeSource{SecretName: c.ListenerSecret()},
	}})
	container.VolumeMounts = append(container.VolumeMounts, corev1.VolumeMount{Name: "listeners", MountPath: listenersDir, ReadOnly: true})
	for _, l := range listeners {
		container.Ports = append(container.Ports, corev1.ContainerPort{Name: portName(l), ContainerPort: l.Port})
		if n.Addresses[l.Name].Host == NodeAddress {
			pod.Annotations[AnnotationNodeAddress] = strings.TrimSpace(pod.Annotations[AnnotationNodeAddress] + " " + KeyPairFile(l))
		}
	}
}
