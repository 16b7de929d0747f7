package kubernetes

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/secure"
)

// operatorGuards gives a cluster with dedicated controllers and a supplied certificate changes
// that the operator must not carry out.
func operatorGuards(t *testing.T, c *Cluster) {
	o, image := newOperated(t, c, "large"), c.CurrentImage(t)
	o.step(t, "install with a supplied certificate", func(t *testing.T, o operated) {
		o.Apply(o.example("dedicated-controllers.yaml", image) + "  superUsers: [admin]\n  tls: {secretName: supplied}\n" +
			o.managedResource("KafkaUser", "admin", "{authentication: {type: scram-sha-512}}"))
		operatorSupplyCertificate(t, o, "other.example")
		o.awaitReason(o.object(), "Failed", "certificate is valid for other.example")
		suffix := "." + o.Name + ".svc.cluster.local"
		operatorSupplyCertificate(t, o, "large-bootstrap"+suffix, "*.large-nodes"+suffix)
		o.awaitReady()
		o.awaitReason("kafkauser/admin", "Ready", "")
		if o.trust(); o.certificate(100).Issuer.CommonName != "company" {
			t.Error("the broker does not present the supplied certificate")
		}
	})
	load := StartLoad(t, o.login("admin")...)
	o.step(t, "too few brokers for the replicas", func(_ *testing.T, o operated) {
		before := o.processes()
		o.set("pools/1/replicas", "2")
		o.awaitReason(o.object(), "Failed", "draining brokers 102")
		o.set("pools/1/replicas", "3")
		o.awaitReady()
		o.expectMembers("100,101,102", "1,2,3")
		o.expectRunning(before)
	})
	o.step(t, "a pod that Kubernetes rejects", func(_ *testing.T, o operated) {
		before := o.processes()
		o.set("pools/1/pod/labels", `{"team": "not a label value"}`)
		o.awaitReason(o.object(), "Failed", "would be rejected")
		o.set("pools/1/pod/labels", `{}`)
		o.awaitReady()
		o.expectRunning(before)
	})
	o.step(t, "a pod that cannot be scheduled", func(_ *testing.T, o operated) {
		before := o.processes()
		o.set("pools/1/pod/nodeSelector", `{"disk": "missing"}`)
		o.awaitReason(o.object(), "RollingRestart", "didn't match")
		o.awaitRoll(before, 5)
		o.Await("poddisruptionbudget/large-nodes", "{.spec.minAvailable} {.status.disruptionsAllowed}", "5 0")
		o.set("pools/1/pod/nodeSelector", `{}`)
		o.awaitReady()
		o.expectRunning(slices.DeleteFunc(before, func(p string) bool { return strings.HasPrefix(p, "large-100/") }))
	})
	o.step(t, "only a crashing pod can be evicted", func(t *testing.T, o operated) {
		o.set("pools/1/config", `{"moldau.audit.file": "/missing/audit.log"}`)
		o.awaitReason(o.object(), "RollingRestart", "/missing")
		o.Await("poddisruptionbudget/large-nodes", "{.status.desiredHealthy} {.status.currentHealthy}", "5 5")
		// The operator raises the minimum while a voter is behind, which can happen on a busy host.
		Eventually(t, "the eviction of the crashing pod", func() error { return o.evict("large-100") })
		o.expectNoEviction("large-101")
		o.set("pools/1/config", `{}`)
		o.awaitReady()
	})
	o.step(t, "a controller loses its volume", func(_ *testing.T, o operated) { o.replaceVolume(2, "100,101,102", "1,2,3") })
	o.step(t, "a topic with one replica", func(_ *testing.T, o operated) {
		before := o.processes()
		o.Apply(o.managedResource("KafkaTopic", "single", "{partitions: 6, replicas: 1}"))
		o.awaitReason("kafkatopic/single", "Ready", "")
		o.set("pools/1/config", `{"auto.create.topics.enable": false}`)
		o.awaitReason(o.object(), "RestartBlocked", "single-")
		o.expectRunning(before)
		o.set("allowDowntime", "true")
		o.awaitRoll(before, 3)
		o.awaitReady()
	})
	load.Check()
	o.step(t, "a super user is deleted", func(_ *testing.T, o operated) {
		login := o.login("admin")
		o.Kubectl("delete", "kafkauser/admin")
		o.awaitSend(login, LoadTopic, kerr.SaslAuthenticationFailed)
	})
}

// operatorKeepsForeignObjects creates a cluster with the name of a Helm release, whose Service
// for the nodes has the same name as the operator's.
func operatorKeepsForeignObjects(t *testing.T, c *Cluster) {
	o := newOperated(t, c, "demo")
	o.Apply("---\n{apiVersion: v1, kind: Service, metadata: {name: demo-nodes}, spec: {clusterIP: None, selector: {app: helm}}}")
	o.Apply(o.example("cluster.yaml", "localhost/unused:1"))
	Eventually(t, "the report of the conflict", func() error {
		if got := o.Get("service/demo-nodes", "{.spec.selector}{.metadata.ownerReferences}"); got != `{"app":"helm"}` {
			t.Fatalf("the operator has taken over the Service: %s", got)
		}
		return o.hasReason(o.object(), "Failed", "the Service demo-nodes exists and does not belong")
	})
	if got := o.Get("pods,persistentvolumeclaims", "{.items[*].metadata.name}"); got != "" {
		t.Errorf("the operator has created %s", got)
	}
	o.Kubectl("delete", "service/demo-nodes")
	o.Await("pod/demo-1", "{.metadata.name}", "demo-1")
}

func operatorSupplyCertificate(t *testing.T, o operated, hosts ...string) *secure.Authority {
	ca, err := secure.NewAuthority(rand.Reader, "company", time.Now(), 24*time.Hour)
	must(t, err)
	pair, err := ca.Issue(rand.Reader, "large", hosts, time.Now(), 24*time.Hour)
	must(t, err)
	at := bytes.Index(pair, []byte("-----BEGIN CERTIFICATE"))
	o.Apply(fmt.Sprintf("---\n{apiVersion: v1, kind: Secret, metadata: {name: supplied}, stringData: {tls.key: %q, tls.crt: %q, ca.crt: %q}}\n", pair[:at], pair[at:], ca.Certificate()))
	return ca
}
