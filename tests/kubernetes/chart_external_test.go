package kubernetes

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/secure"
)

// tlsSecret stores a certificate of a new CA in a standard TLS secret, and returns a configuration that trusts the CA.
func (r *chartRelease) tlsSecret(name string, hosts ...string) *tls.Config {
	ca, err := secure.NewAuthority(rand.Reader, name, time.Now(), 24*time.Hour)
	must(r.t, err)
	pair, err := ca.Issue(rand.Reader, name+"-server", hosts, time.Now(), 24*time.Hour)
	must(r.t, err)
	parts := map[string]string{}
	for block, rest := pem.Decode(pair); block != nil; block, rest = pem.Decode(rest) {
		parts[block.Type] += string(pem.EncodeToMemory(block))
	}
	r.Apply(fmt.Sprintf("apiVersion: v1\nkind: Secret\ntype: kubernetes.io/tls\nmetadata: {name: %s}\nstringData: {ca.crt: %q, tls.crt: %q, tls.key: %q}",
		name, ca.Certificate(), parts["CERTIFICATE"], parts["PRIVATE KEY"]))
	trusted := &tls.Config{RootCAs: x509.NewCertPool()}
	trusted.RootCAs.AppendCertsFromPEM(ca.Certificate())
	return trusted
}

// TestChartUsesOwnCertificates runs one node and a service with standard TLS secrets. External clients trust another CA.
func TestChartUsesOwnCertificates(t *testing.T) {
	r := newChartRelease(t)
	domain, ip := "."+r.Name+".svc.cluster.local", chartLoadBalancerIP()
	private := r.tlsSecret("private", "*"+domain, "*.moldau-nodes"+domain, "*.moldau-services"+domain)
	public := r.tlsSecret("public", ip)
	r.image, r.values = r.CurrentImage(t), fmt.Sprintf(`
replicas: 1
controllers: 1
auth: {enabled: false}
tls: {enabled: true, existingSecret: private, existingServicesSecret: private}
services: {registry: {enabled: true, config: {kafkastore.topic: other}}}
external: {type: LoadBalancer, allowUnauthenticated: true, externalTrafficPolicy: Local, hosts: [%s], nodes: [{port: 19094}], tls: {existingSecret: public}}
`, ip)
	r.deploy()
	r.AssignLoadBalancer("moldau-external", ip)
	r.AssignLoadBalancer("moldau-0-external", ip)
	bootstrap := kgo.SeedBrokers(ip + ":9094")
	if _, got := r.metadata(bootstrap, r.Outside().Dialer(public)); got != ip+":19094/"+Zone {
		t.Errorf("the broker is %s", got)
	}
	chartRequest(t, r.HTTP(private), "POST", "https://moldau-registry"+domain+":8081/subjects/checked-value/versions", `{"schema":"\"string\""}`, `200 {"id":1`)

	t.Log("renew the external certificate")
	before := r.pods("moldau-0")
	client := []kgo.Opt{bootstrap, r.Outside().Dialer(r.tlsSecret("public", ip))}
	r.metadata(client...)
	if after := r.pods("moldau-0"); after != before {
		t.Errorf("the node restarted: got %s, want %s", after, before)
	}
	r.checkValidation(client)
}

// TestChartRestartsNodesOnlyForChangedAddresses compares the templates of pods that are never scheduled.
func TestChartRestartsNodesOnlyForChangedAddresses(t *testing.T) {
	r := newChartRelease(t)
	r.image = "localhost/unused:1"
	r.values = "{controllers: 1, persistence: {storageClass: none}, external: {type: LoadBalancer, allowUnauthenticated: true}}"
	r.set = []string{chartOpen}
	var before string
	for _, step := range []struct {
		hosts    string
		restarts bool
	}{{"a,b", true}, {"a,b,c", false}, {"a,x,c", true}, {"a,x,c", false}, {"z,x,c", true}} {
		must(t, r.apply(fmt.Sprintf("replicas=%d,external.hosts={%s}", 1+strings.Count(step.hosts, ","), step.hosts)))
		after := r.Get("statefulset/moldau", "{.spec.template}")
		if (after != before) != step.restarts {
			t.Errorf("hosts %s: got a restart: %t", step.hosts, !step.restarts)
		}
		before = after
	}
}
