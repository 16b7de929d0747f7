package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"strings"

	"github.com/moldau/moldau/internal/testkit/exposure"
)

// These descriptions of package exposure list what a caller without credentials gets.
const (
	// statusPaths are the health checks, and metrics without names.
	statusPaths = "/healthz /readyz /metrics"
	// securedNodePorts are the ports of a node that is a broker and a controller.
	securedNodePorts = "9092 kafka+tls: nothing, 9093 kafka+tls: nothing, 9644 http: /healthz /readyz"
	// openNodeHTTPPort is the HTTP port of a node without authentication.
	openNodeHTTPPort = "9644 http: " + statusPaths + "(names) /debug/pprof/ /debug/slow"
)

// securedServicePorts returns the ports of the first pod of each service that a secured cluster runs.
func securedServicePorts(prefix string) map[string]string {
	return map[string]string{
		prefix + "-console-0":  "8080 https: " + statusPaths,
		prefix + "-registry-0": "8081 https: " + statusPaths,
		prefix + "-rest-0":     "8082 https: " + statusPaths,
		prefix + "-connect-0":  "8083 https: " + statusPaths,
		prefix + "-sql-0":      "5433 unreachable, 8088 https: " + statusPaths,
		prefix + "-balancer-0": "9090 https: " + statusPaths,
	}
}

// expectPorts checks all listening ports of the given pods, and what a caller without credentials gets there from
// the pod network. The cluster does not enforce network policies. A response that contains topic has the mark (names).
func (n *Namespace) expectPorts(topic string, pods map[string]string) {
	n.t.Helper()
	prober := exposure.Prober{Dial: n.Dial, Names: []string{topic}}
	for pod, want := range pods {
		var ports []string
		ip := n.Get("pod/"+pod, "{.status.podIP}")
		for _, socket := range n.sockets(pod) {
			port := socket.Address.Port()
			ports = append(ports, fmt.Sprint(port, " ", prober.Describe(n.t.Context(), fmt.Sprint(ip, ":", port))))
		}
		if got := strings.Join(ports, ", "); got != want {
			n.t.Errorf("the ports of %s:\n got %s\nwant %s", pod, got, want)
		}
	}
}

// bearer adds a token to each request.
type bearer struct {
	next  http.RoundTripper
	token string
}

func (b bearer) RoundTrip(request *http.Request) (*http.Response, error) {
	request = request.Clone(request.Context())
	request.Header.Set("Authorization", "Bearer "+b.token)
	return b.next.RoundTrip(request)
}

// scraper returns a client that sends a metrics token, and trusts the CA certificates in a PEM text.
func (n *Namespace) scraper(token, trusted string) *http.Client {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM([]byte(trusted))
	client := n.HTTP(config)
	client.Transport = bearer{client.Transport, token}
	return client
}

// sockets reads the listening sockets from the network namespace of a pod.
func (n *Namespace) sockets(pod string) []exposure.Socket {
	n.t.Helper()
	container := strings.TrimPrefix(n.Get("pod/"+pod, "{.status.containerStatuses[0].containerID}"), "containerd://")
	const script = `pid=$(ctr --namespace=k8s.io tasks list | awk -v id="$0" '$1 == id { print $2 }')
		cat /proc/"${pid:?}"/net/tcp*`
	tables, err := n.Run("", "sh", "-ec", script, container)
	must(n.t, err)
	return exposure.ParseTable(tables)
}
