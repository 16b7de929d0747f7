package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/moldau/moldau/deploy/operator/internal/api"
)

// The names of the services. Each is a field of the spec, a command and a value of LabelComponent.
const (
	registry = "registry"
	connect  = "connect"
	sql      = "sql"
	rest     = "rest"
	console  = "console"
	balancer = "balancer"
	mirror   = "mirror"
)

// Service is a Moldau service, such as Schema Registry.
type Service struct {
	*api.Service
	Name string
	// Title is the name in the reason of a condition.
	Title      string
	port       int32
	subcommand string
}

func allServices(spec *api.ClusterSpec) []Service {
	return []Service{
		{spec.Registry, registry, "Registry", 8081, ""},
		{spec.Connect, connect, "Connect", connectPort, ""},
		{spec.SQL, sql, "SQL", 8088, "server"},
		{spec.REST, rest, "REST", 8082, ""},
		{spec.Console, console, "Console", 8080, ""},
		{spec.Balancer, balancer, "Balancer", 9090, ""},
		{spec.Mirror, mirror, "Mirror", 8085, "run"},
	}
}

// Enabled returns the services of the spec.
func (c *Cluster) Enabled() []Service {
	return slices.DeleteFunc(allServices(c.Spec), func(s Service) bool { return s.Service == nil })
}

// Instances returns the wanted number of pods.
func (s Service) Instances() int32 { return cmp.Or(s.Replicas, 1) }

// value returns a property of the service's config, or its default.
func (s Service) value(name, otherwise string) string {
	return cmp.Or(strings.TrimSpace(s.Config[name].Text), otherwise)
}

// ServiceName returns the name of a service's StatefulSet, and of its Service for callers.
func (n Names) ServiceName(s Service) string { return n.Cluster + "-" + s.Name }

// headless returns the name of the Service that names the pods of a service. Connect has only that Service.
func (n Names) headless(s Service) string {
	if s.Name == connect {
		return n.Connect()
	}
	return n.ServiceName(s) + "-pods"
}

// URL returns the address of a service, or "" if the spec does not have that service.
func (c *Cluster) URL(name string) string {
	for _, s := range c.Enabled() {
		if s.Name == name {
			return fmt.Sprintf("https://%s:%d", c.host(c.ServiceName(s)), s.port)
		}
	}
	return ""
}

// ServicesOf returns the Kubernetes Services of a service.
func (c *Cluster) ServicesOf(s Service) []*corev1.Service {
	headless := c.service(c.headless(s), s.Name, "https", s.port)
	headless.Spec.ClusterIP = corev1.ClusterIPNone
	if s.Name == connect {
		return []*corev1.Service{headless}
	}
	// An instance can be elected before it is ready. REST proxies elect nobody, and call all addresses.
	headless.Spec.PublishNotReadyAddresses = s.Name != rest
	callers := c.service(c.ServiceName(s), s.Name, "https", s.port)
	if s.Name == console { // each instance has its own sessions
		callers.Spec.SessionAffinity = corev1.ServiceAffinityClientIP
	}
	return []*corev1.Service{headless, callers}
}

// BudgetOf returns the budget that lets Kubernetes evict one instance of a service at a time.
func (c *Cluster) BudgetOf(s Service) *policyv1.PodDisruptionBudget {
	budget := c.budget(c.ServiceName(s), s.Name)
	budget.Spec.MaxUnavailable = new(intstr.FromInt(1))
	return budget
}

// StatefulSet returns the instances of a service. An instance reads the CA certificates for its broker
// connections and its password at startup, so it restarts when they change. account is from AccountDigest.
func (c *Cluster) StatefulSet(s Service, trusted []byte, account string) *appsv1.StatefulSet {
	t := c.template(s.Name, s.Pod, cmp.Or(s.Image, c.Spec.Image), loginKey(s.Name), keyToken)
	t.Annotations[AnnotationTLS] = Digest(trusted)
	t.Annotations[AnnotationAccount] = account
	t.Spec.TopologySpreadConstraints = c.spread(s.Pod, c.Selector(s.Name))
	avoidHosts(&t.Spec, c.Selector(s.Name))
	container := &t.Spec.Containers[0]
	container.Env = append(container.Env, corev1.EnvVar{Name: "POD_NAME", ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.name"}}})
	container.Args = slices.Concat(strings.Fields(s.Name+" "+s.subcommand), []string{
		"--brokers=" + c.Bootstrap(), "--config=" + credentialsDir + "/" + loginKey(s.Name), "--set=host.name=$(POD_NAME)." + c.host(c.headless(s)),
	}, arguments(c.serviceProperties(s)))
	container.Ports = []corev1.ContainerPort{{Name: "https", ContainerPort: s.port}}
	setProbes(container, s.port, corev1.URISchemeHTTPS)
	allowSlowStart(container)
	return &appsv1.StatefulSet{ObjectMeta: c.owned(c.ServiceName(s), s.Name), Spec: appsv1.StatefulSetSpec{
		Replicas: new(s.Instances()), ServiceName: c.headless(s), PodManagementPolicy: appsv1.ParallelPodManagement,
		Selector: &metav1.LabelSelector{MatchLabels: c.Selector(s.Name)}, Template: t,
	}}
}

func (c *Cluster) serviceProperties(s Service) map[string]string {
	p := map[string]string{
		"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512", "authentication.method": "BASIC",
		"ssl.keystore.location": tlsDir + "/" + KeyKeyPair, "ssl.truststore.location": tlsDir + "/" + KeyTrusted,
		"listeners": fmt.Sprintf("https://0.0.0.0:%d", s.port), "moldau.http.hosts": c.host(c.ServiceName(s)),
	}
	link := func(property, service string) {
		if url := c.URL(service); url != "" {
			p[property] = url
		}
	}
	switch s.Name {
	case console:
		p["moldau.console.name"] = c.Cluster
		link("schema.registry.url", registry)
		link("connect.url", connect)
		link("moldau.console.sql.url", sql)
		link("moldau.console.balancer.url", balancer)
	case sql:
		p["ksql.streams.state.dir"] = "/tmp/state"
		link(sqlRegistry+"url", registry)
		link("ksql.connect.url", connect)
	case rest:
		p["moldau.rest.peers"] = fmt.Sprintf("https://%s:%d", c.host(c.headless(s)), s.port)
		link("schema.registry.url", registry)
	}
	p[tokenProperty] = tokenFile
	for name, value := range s.Config {
		p[name] = value.Text
	}
	return p
}

// checkServices validates the fields of the services. Only a service itself knows all of its properties.
func (c *Cluster) checkServices() (problems []error) {
	for _, s := range c.Enabled() {
		where := "spec." + s.Name
		problems = append(problems, checkConfig(where+".config", s.Config, false), checkPod(where+".pod", s.Pod))
		if s.Name == mirror && s.value("source.bootstrap.servers", "") == "" {
			problems = append(problems, fmt.Errorf("%s.config must set source.bootstrap.servers", where))
		}
		if s.AllowFrom != nil && c.Spec.NetworkPolicy == nil {
			problems = append(problems, fmt.Errorf("%s.allowFrom requires spec.networkPolicy", where))
		}
	}
	return problems
}
