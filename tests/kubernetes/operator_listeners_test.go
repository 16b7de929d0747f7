package kubernetes

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
)

const listenersCluster = `---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: brokers}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: provider}, data: {keys.json: '{"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "a", "x": "%s"}]}'}}
---
apiVersion: kafka.moldau.io/v1
kind: KafkaCluster
metadata: {name: demo}
spec:
  image: %s
  superUsers: [admin]
  allowDowntime: true
  pools:
    - name: main
      replicas: 1
      roles: [broker, controller]
      storage: {size: 1Gi}
      pod:
        serviceAccountName: brokers
        automountServiceAccountToken: true
        volumes: [{name: provider, configMap: {name: provider}}]
        volumeMounts: [{name: provider, mountPath: /mnt/provider}]
        initContainers: [{name: token, image: "localhost/pause:1", command: [busybox, test, -s, /var/run/secrets/kubernetes.io/serviceaccount/token]}]
  listeners:
    - name: public
      port: 9094
      type: loadbalancer
      tlsSecretName: supplied
      service: {externalTrafficPolicy: Local}
      brokers: {"2": {port: 443}}
      authentication: {type: oauth, issuer: "https://id.invalid", audience: kafka}
      config: {sasl.oauthbearer.jwks.endpoint.url: "file:///mnt/provider/keys.json"}
    - {name: devices, port: 9095, type: nodeport, authentication: {type: tls}}
    - {name: company, port: 9096, type: internal, authentication: {type: tls, clientCASecretName: supplied}}
` + smallHost

const mirrorCluster = `---
apiVersion: kafka.moldau.io/v1
kind: KafkaCluster
metadata: {name: copy}
spec:
  image: %s
  pools: [{name: main, replicas: 1, roles: [broker, controller], storage: {size: 1Gi}}]
  mirror:
    config:
      topics: orders
      config.providers: dir
      source.bootstrap.servers: "demo-bootstrap:9092"
      source.security.protocol: SASL_SSL
      source.sasl.mechanism: SCRAM-SHA-512
      source.sasl.jaas.config: "${dir:/mnt/source:sasl.jaas.config}"
      source.ssl.truststore.location: /mnt/source/ca.crt
    pod:
      volumes: [{name: source, projected: {sources: [{secret: {name: admin}}, {secret: {name: demo-ca-cert}}]}}]
      volumeMounts: [{name: source, mountPath: /mnt/source}]
` + smallHost

// operatorListeners connects with tokens and certificates, mostly from outside the pod network.
func operatorListeners(t *testing.T, c *Cluster) {
	o, image := newOperated(t, c, "demo"), c.CurrentImage(t)
	public, private, err := ed25519.GenerateKey(rand.Reader)
	must(t, err)
	ips := []string{"10.90.1.10", "10.90.1.1", "10.90.1.2"}
	company := operatorSupplyCertificate(t, o, ips[:2]...)
	withToken := func(user, audience string) []kgo.Opt {
		return append(o.through("public", c.Outside(), company.Certificate(), nil), kgo.SASL(oauth.Auth{Token: signToken(private, user, audience)}.AsMechanism()))
	}
	const writer = "authorization: {type: simple, acls: [{resource: {type: topic, name: orders}, operations: [Write]}]}}"
	o.step(t, "a new cluster waits for its addresses", func(t *testing.T, o operated) {
		o.Apply(fmt.Sprintf(listenersCluster, base64.RawURLEncoding.EncodeToString(public), image) +
			o.managedResource("KafkaTopic", "orders", "{partitions: 4}") + o.managedResource("KafkaUser", "admin", "{authentication: {type: scram-sha-512}}") +
			o.managedResource("KafkaUser", "ann", "{"+writer) + o.managedResource("KafkaUser", "sensor", "{authentication: {type: tls}, "+writer) +
			o.managedResource("KafkaUser", "till", "{authentication: {type: tls-external}, "+writer))
		o.awaitReason(o.object(), "WaitingForAddress", "demo-public-1")
		if pods := o.processes(); len(pods) > 0 {
			t.Fatalf("%v run without an address", pods)
		}
		o.AssignLoadBalancer("demo-public-bootstrap", ips[0])
		o.AssignLoadBalancer("demo-public-1", ips[1])
		o.Kubectl("wait", "moldau", "--all", "--for=condition=Ready", "--timeout=5m")
	})
	before, clusterCA, sensor := o.processes(), []byte(o.Secret("demo-ca-cert", "ca.crt")), []byte(o.Secret("sensor", "user.key")+o.Secret("sensor", "user.crt"))
	o.Apply(fmt.Sprintf(mirrorCluster, image))
	o.step(t, "tokens", func(_ *testing.T, o operated) {
		o.awaitSend(withToken("ann", "kafka"), "orders", nil)
		o.awaitSend(withToken("bob", "kafka"), "orders", kerr.TopicAuthorizationFailed)
		o.expectRejected(withToken("ann", "mail"))
	})
	o.step(t, "client certificates", func(t *testing.T, o operated) {
		till, err := company.Issue(rand.Reader, "till", nil, time.Now(), time.Hour)
		must(t, err)
		o.awaitSend(o.through("devices", c.Outside(), clusterCA, sensor), "orders", nil)
		o.awaitSend(o.through("company", c.Network, clusterCA, till), "orders", nil)
		o.expectRejected(o.through("company", c.Network, clusterCA, sensor))
		for _, other := range [][]byte{nil, till, []byte(o.Secret("demo-node-tls", "node.pem"))} {
			o.expectRejected(o.through("devices", c.Outside(), clusterCA, other))
		}
	})
	o.step(t, "a new broker waits for its certificate", func(t *testing.T, o operated) {
		o.set("pools/0/replicas", "2")
		o.AssignLoadBalancer("demo-public-2", ips[2])
		o.awaitReason(o.object(), "Failed", "not "+ips[2])
		if slices.ContainsFunc(o.processes(), func(p string) bool { return strings.HasPrefix(p, "demo-2/") }) {
			t.Fatal("broker 2 runs without a valid certificate")
		}
		o.awaitSend(withToken("ann", "kafka"), "orders", nil)
		company = operatorSupplyCertificate(t, o, ips...)
		o.awaitReady()
		client := o.client(withToken("ann", "kafka"))
		for id := 1; id <= 2; id++ {
			Eventually(t, "the new certificate", func() error {
				_, err := client.Broker(id).Request(t.Context(), kmsg.NewPtrMetadataRequest())
				return err
			})
		}
		o.expectRunning(before)
	})
	o.step(t, "mirror", func(t *testing.T, o operated) {
		o.awaitReason("kafkacluster/copy", "Ready", "")
		Eventually(t, "the mirrored record", func() error {
			out, err := o.TryKubectl("exec", "copy-1", "--", "moldau", "consume", "orders", "-e", "--brokers=copy-bootstrap:9092",
				"--tls-ca=/etc/moldau/tls/ca.crt", "--user=moldau-operator", "--password-file=/etc/moldau/credentials/password")
			if err == nil && !strings.Contains(out, "tea") {
				err = fmt.Errorf("got %q", out)
			}
			return err
		})
		o.Kubectl("delete", "kafkacluster/copy")
	})
	o.step(t, "a pod returns without its load balancer", func(_ *testing.T, o operated) {
		o.Kubectl("delete", "service/demo-public-2", "pod/demo-2")
		o.Await("pod/demo-2", "{.status.containerStatuses[0].ready}", "true")
		o.awaitReason(o.object(), "WaitingForAddress", "demo-public-2")
		o.expectRunning(before)
	})
	o.step(t, "remove a listener", func(_ *testing.T, o operated) {
		o.Kubectl("patch", o.object(), "--type=json", `--patch=[{"op": "remove", "path": "/spec/listeners/0"}]`)
		o.awaitReady()
		o.Await("services", `{.items[?(@.spec.type=="LoadBalancer")].metadata.name}`, "")
		o.Await("secret/demo-listener-files", `{.data.public\.pem}`, "")
		o.awaitSend(o.through("devices", c.Outside(), clusterCA, sensor), "orders", nil)
	})
}

// through returns the options of a client of a listener. keyPair may be nil.
func (o operated) through(listener string, from Network, trusted, keyPair []byte) []kgo.Opt {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(trusted)
	if keyPair != nil {
		pair, err := tls.X509KeyPair(keyPair, keyPair)
		must(o.t, err)
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	return []kgo.Opt{kgo.SeedBrokers(o.Get(o.object(), `{.status.listeners[?(@.name=="`+listener+`")].bootstrapServers}`)), from.Dialer(config)}
}

// expectRejected fails the test unless a broker that is reachable rejects a client.
func (o operated) expectRejected(login []kgo.Opt) {
	o.t.Helper()
	ctx, cancel := context.WithTimeout(o.t.Context(), 3*dialTimeout)
	defer cancel()
	if err := o.client(login).Ping(ctx); err == nil || strings.Contains(err.Error(), "unable to dial") {
		o.t.Errorf("got %v, want a failed authentication", err)
	}
}

func signToken(key ed25519.PrivateKey, user, audience string) string {
	encode := base64.RawURLEncoding.EncodeToString
	claims := fmt.Appendf(nil, `{"iss": "https://id.invalid", "sub": %q, "aud": %q, "exp": %d}`, user, audience, time.Now().Add(time.Hour).Unix())
	signed := encode([]byte(`{"alg": "EdDSA", "kid": "a"}`)) + "." + encode(claims)
	return signed + "." + encode(ed25519.Sign(key, []byte(signed)))
}
