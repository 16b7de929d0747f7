package container

import (
	"encoding/pem"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestKubernetesSuppliesRackAndAddress(t *testing.T) {
	objects := map[string]string{
		"nodes/cloud": `{"metadata":{"labels":{"zone":"a"}},"status":{"addresses":[
			{"type":"InternalIP","address":"10.0.0.1"},{"type":"ExternalIP","address":"192.0.2.1"}]}}`,
		"nodes/bare":                     `{"status":{"addresses":[{"type":"Hostname","address":"bare"},{"type":"InternalIP","address":"fd00::1"}]}}`,
		"namespaces/ns/services/named":   `{"status":{"loadBalancer":{"ingress":[{"hostname":"lb.example.com"}]}}}`,
		"namespaces/ns/services/pending": `{"status":{"loadBalancer":{}}}`,
	}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		object := objects[strings.TrimPrefix(r.URL.Path, "/api/v1/")]
		if object == "" || r.Header.Get("Authorization") != "Bearer secret" {
			w.WriteHeader(http.StatusForbidden)
			object = `{"status":"Failure","message":"the user cannot get this resource"}`
		}
		io.WriteString(w, object)
	}))
	defer server.Close()
	host, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	files := map[string][]byte{
		accountDir + "token": []byte("secret\n"), accountDir + "namespace": []byte("ns"),
		accountDir + "ca.crt": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
	}
	read := func(file string) ([]byte, error) {
		if files[file] == nil {
			return nil, fs.ErrNotExist
		}
		return files[file], nil
	}
	const node, balancer = nodeVariable + "=", loadBalancerVariable + "="
	for variables, want := range map[string]string{
		node + "cloud":                         `"a" E://192.0.2.1:1 []`,
		node + "cloud KAFKA_BROKER_RACK=own":   `"own" E://192.0.2.1:1 []`,
		node + "bare":                          `"" E://[fd00::1]:1 [the broker has no rack: the Kubernetes node bare has no label zone]`,
		node + "cloud " + balancer + "named":   `"a" E://lb.example.com:1 []`,
		node + "cloud " + balancer + "pending": "the load balancer of the service pending has no address yet",
		node + "denied":                        "get nodes/denied from the Kubernetes API: the user cannot get this resource",
		"":                                     "set MOLDAU_KUBERNETES_NODE",
	} {
		c, err := Load(nil, append(strings.Fields(variables), "KUBERNETES_SERVICE_HOST="+host, "KUBERNETES_SERVICE_PORT="+port,
			rackLabelVariable+"=zone", "KAFKA_ADVERTISED_LISTENERS=E://"+addressReference+":1"), read)
		got := fmt.Sprint(err)
		if err == nil {
			rack, _ := c.get("broker.rack")
			listeners, _ := c.get("advertised.listeners")
			got = fmt.Sprintf("%q %s %v", rack, listeners, c.Warnings)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", variables, got, want)
		}
	}
}
