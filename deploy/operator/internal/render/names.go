// Package render validates the spec of a cluster, and builds its Kubernetes objects and the
// properties of its nodes. It performs no I/O.
package render

import (
	"fmt"
	"net"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/moldau/moldau/internal/client/declare/resource"

	"github.com/moldau/moldau/deploy/operator/internal/api"
)

// The ports of the pods.
const (
	ClientPort     = 9092
	ControllerPort = 9093
	httpPort       = 9644
	connectPort    = 8083
)

// The users that the operator creates.
const (
	OperatorUser = "moldau-operator"
	ConnectUser  = "moldau-connect"
	NodeUser     = "moldau-node"
)

// The labels and annotations of the objects that the operator creates.
const (
	LabelComponent = resource.Group + "/component"
	LabelNode      = resource.Group + "/node-id"
	LabelPool      = resource.Group + "/pool"
	labelBroker    = resource.Group + "/broker"

	AnnotationRoles     = resource.Group + "/roles"
	AnnotationSettled   = resource.Group + "/settled"
	AnnotationClusterID = resource.Group + "/cluster-id"
	// AnnotationRack names the ConfigMap from which a pod reads its rack.
	AnnotationRack      = resource.Group + "/rack-config-map"
	AnnotationRackLabel = resource.Group + "/rack-label"
	// AnnotationNodeAddress lists the key pairs that must cover the address of a pod's Kubernetes node.
	AnnotationNodeAddress = resource.Group + "/node-address-certificates"
	// AnnotationAccount identifies the account that the operator has created for a service.
	AnnotationAccount = resource.Group + "/account"
	// AnnotationTLS identifies the TLS files that a pod should have.
	AnnotationTLS      = resource.Group + "/tls"
	annotationRevision = resource.Group + "/revision"
	annotationFounders = resource.Group + "/initial-voters"
)

// The values of LabelComponent.
const (
	ComponentNode     = "node"
	ComponentSecret   = "secret"
	ComponentListener = "listener"
)

// The keys of the cluster's Secrets, which are also the names of the mounted files.
const (
	KeyPassword    = "password" // of OperatorUser
	KeyNodeLogin   = "node.properties"
	KeyKeyPair     = "node.pem"
	KeyTrusted     = "ca.crt"
	KeyRack        = "rack"
	KeyNodeAddress = "address"
	KeyIssuer      = "issuer.json"
	keyToken       = "metrics-token"
)

// Names derives the names of a cluster's objects and hosts.
type Names struct {
	Cluster, Namespace string
	Domain             string // the DNS domain of the Kubernetes cluster
}

// Pod returns the name of a node's pod.
func (n Names) Pod(id int32) string { return fmt.Sprintf("%s-%d", n.Cluster, id) }

// Volume returns the name of a node's volume claim.
func (n Names) Volume(id int32) string { return n.Pod(id) + "-data" }

// CredentialsSecret returns the name of the Secret with the passwords of the operator's users.
func (n Names) CredentialsSecret() string { return n.Cluster + "-credentials" }

// IssuerSecret returns the name of the Secret with the generated CA.
func (n Names) IssuerSecret() string { return n.Cluster + "-ca" }

// ClientIssuerSecret returns the name of the Secret with the CA that issues the certificates of KafkaUsers.
func (n Names) ClientIssuerSecret() string { return n.Cluster + "-client-issuer" }

// ListenerSecret returns the name of the Secret with the TLS files of the additional listeners. Only brokers mount it.
func (n Names) ListenerSecret() string { return n.Cluster + "-listener-files" }

// TLSSecret returns the name of the Secret that the nodes mount.
func (n Names) TLSSecret() string { return n.Cluster + "-node-tls" }

// TrustSecret returns the name of the Secret with the CA certificates for clients.
func (n Names) TrustSecret() string { return n.Cluster + "-ca-cert" }

// Connect returns the name of the StatefulSet and of the Service of the Connect workers.
func (n Names) Connect() string { return n.Cluster + "-connect" }

func (n Names) nodes() string     { return n.Cluster + "-nodes" }
func (n Names) bootstrap() string { return n.Cluster + "-bootstrap" }

func (n Names) host(service string) string { return service + "." + n.Namespace + ".svc." + n.Domain }

// Address returns the address of a node's listener.
func (n Names) Address(id int32, port int) string {
	return net.JoinHostPort(n.Pod(id)+"."+n.host(n.nodes()), strconv.Itoa(port))
}

// Bootstrap returns the address that reaches any ready broker.
func (n Names) Bootstrap() string {
	return net.JoinHostPort(n.host(n.bootstrap()), strconv.Itoa(ClientPort))
}

// ConnectURL returns the address of the Connect REST API.
func (n Names) ConnectURL() string {
	return fmt.Sprintf("https://%s:%d", n.host(n.Connect()), connectPort)
}

// Hosts returns the names in a generated certificate of the nodes and the services.
func (c *Cluster) Hosts() []string {
	hosts, services := []string{"*." + c.host(c.nodes()), "*." + c.host(c.Connect())}, []string{c.bootstrap(), c.Connect()}
	for _, s := range c.Enabled() {
		if s.Name != connect {
			hosts = append(hosts, c.host(c.headless(s)), "*."+c.host(c.headless(s)))
			services = append(services, c.ServiceName(s))
		}
	}
	for _, service := range services {
		hosts = append(hosts, service, service+"."+c.Namespace, service+"."+c.Namespace+".svc", c.host(service))
	}
	return hosts
}

// RequiredHosts returns samples of the names that a supplied certificate must cover.
func (c *Cluster) RequiredHosts() []string {
	hosts := []string{c.host(c.bootstrap()), "any-pod." + c.host(c.nodes())}
	for _, s := range c.Enabled() {
		hosts = append(hosts, c.host(c.ServiceName(s)), c.host(c.headless(s)), "any-pod."+c.host(c.headless(s)))
	}
	return hosts
}

// Selector returns the labels that select the objects of a component.
func (n Names) Selector(component string) map[string]string {
	return map[string]string{api.LabelCluster: n.Cluster, LabelComponent: component}
}

// Meta returns the metadata of an object that outlives the KafkaCluster.
func (n Names) Meta(name, component string) metav1.ObjectMeta {
	labels := n.Selector(component)
	labels["app.kubernetes.io/name"], labels["app.kubernetes.io/managed-by"] = "moldau", "moldau-operator"
	return metav1.ObjectMeta{Name: name, Namespace: n.Namespace, Labels: labels, Annotations: map[string]string{}}
}
