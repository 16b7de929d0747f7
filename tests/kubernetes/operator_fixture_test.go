package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance/moves"
)

const (
	operatorDir       = "../../deploy/operator"
	operatorNamespace = "moldau-system"
	operatorGroup     = "kafka.moldau.io"
)

// smallHost is a part of a spec for a host with a full disk and few CPUs.
const smallHost = "  scaling: {diskLimitPercent: 100}\n  config: {offsets.topic.num.partitions: 3, transaction.state.log.num.partitions: 3}\n"

// operated is a KafkaCluster in the namespace of a test.
type operated struct {
	*Namespace
	cluster string
	trusted *atomic.Pointer[x509.CertPool] // the CAs of the test's clients
}

func newOperated(t *testing.T, c *Cluster, name string) operated {
	return operated{c.Namespace(t), name, new(atomic.Pointer[x509.CertPool])}
}

// step runs a subtest, and stops the test if the subtest fails.
func (o operated) step(t *testing.T, name string, run func(*testing.T, operated)) {
	if !t.Run(name, func(t *testing.T) { run(t, operated{o.With(t), o.cluster, o.trusted}) }) {
		t.Log(o.TryKubectl("events", "--for", o.object()))
		t.FailNow()
	}
}

func (o operated) object() string { return "kafkacluster/" + o.cluster }

// example returns a file of the operator's examples with the given image, and with settings for a small host.
func (o operated) example(name, image string) string {
	text, err := os.ReadFile(filepath.Join(operatorDir, "examples", name))
	must(o.t, err)
	return strings.NewReplacer(
		"moldau:VERSION", image,
		// All volumes are on the host's disk, which may be almost full.
		"  scaling:\n", "  scaling:\n    diskLimitPercent: 100\n",
		// Fewer internal partitions make the moves faster.
		"\n  config:\n    auto.create", "\n  config:\n    offsets.topic.num.partitions: 3\n    auto.create",
		"\n    config:\n      moldau.connector",
		"\n    config:\n      offset.storage.partitions: 1\n      status.storage.partitions: 1\n      moldau.connector",
	).Replace(string(text))
}

// set replaces a field of the spec with a JSON value.
func (o operated) set(path, value string) {
	o.t.Helper()
	o.Kubectl("patch", o.object(), "--type=json", fmt.Sprintf(`--patch=[{"op": "add", "path": "/spec/%s", "value": %s}]`, path, value))
}

// merge merges a YAML object into the spec.
func (o operated) merge(spec string) {
	o.t.Helper()
	o.Kubectl("patch", o.object(), "--type=merge", "--patch=spec: "+spec)
}

func (o operated) annotate(object, name, value string) {
	o.t.Helper()
	o.Kubectl("annotate", "--overwrite", object, operatorGroup+"/"+name+"="+value)
}

// awaitReason waits until the Ready condition of the current generation has a reason, and a message that contains text.
func (o operated) awaitReason(object, reason, text string) {
	o.t.Helper()
	Eventually(o.t, object+" to be "+reason, func() error { return o.hasReason(object, reason, text) })
}

func (o operated) hasReason(object, reason, text string) error {
	out, err := o.TryKubectl("get", object, "--output=json")
	var r struct {
		Metadata struct{ Generation int }
		Status   struct {
			Conditions []struct {
				Type, Reason, Message string
				ObservedGeneration    int
			}
		}
	}
	if err := errors.Join(err, json.Unmarshal([]byte(out), &r)); err != nil {
		return err
	}
	for _, c := range r.Status.Conditions {
		if c.Type == "Ready" && c.Reason == reason && strings.Contains(c.Message, text) && c.ObservedGeneration == r.Metadata.Generation {
			return nil
		}
	}
	return fmt.Errorf("generation %d has the conditions %+v", r.Metadata.Generation, r.Status.Conditions)
}

func (o operated) awaitReady() { o.t.Helper(); o.awaitReason(o.object(), "Ready", "") }

// processes returns one line for each pod of a node. A line changes when the node restarts.
func (o operated) processes() []string {
	o.t.Helper()
	return strings.Fields(o.Kubectl("get", "pods", "--selector", operatorGroup+"/component=node",
		`--output=jsonpath={range .items[*]}{.metadata.name}/{.metadata.uid}/{.status.containerStatuses[0].restartCount} {end}`))
}

// expectRunning fails the test if one of the earlier processes has stopped.
func (o operated) expectRunning(earlier []string) {
	o.t.Helper()
	now := o.processes()
	for _, process := range earlier {
		if !slices.Contains(now, process) {
			o.t.Fatalf("a node has restarted: the processes were %v, and are %v", earlier, now)
		}
	}
}

// awaitRoll waits until at most `remaining` of the earlier processes are left. It fails the test if
// two nodes are ever stopped together.
func (o operated) awaitRoll(earlier []string, remaining int) {
	o.t.Helper()
	Eventually(o.t, "the roll", func() error {
		out, err := o.TryKubectl("get", "pods", "--selector", operatorGroup+"/component=node",
			`--output=jsonpath={range .items[*]}{.metadata.uid},{.status.phase},{.metadata.deletionTimestamp}; {end}`)
		if err != nil {
			return err
		}
		if strings.Count(out, ",Running,;") < len(earlier)-1 {
			o.t.Fatalf("more than one node is stopped: %s", out)
		}
		old := slices.DeleteFunc(slices.Clone(earlier), func(process string) bool { return !strings.Contains(out, strings.Split(process, "/")[1]) })
		if len(old) > remaining {
			return fmt.Errorf("%v have not restarted", old)
		}
		return nil
	})
}

// trust makes the test's clients trust the published CA certificates, and returns their number.
func (o operated) trust() int {
	bundle, pool := o.Secret(o.cluster+"-ca-cert", "ca.crt"), x509.NewCertPool()
	pool.AppendCertsFromPEM([]byte(bundle))
	o.trusted.Store(pool)
	return strings.Count(bundle, "BEGIN CERTIFICATE")
}

// tlsConfig verifies each new connection with the CAs that are trusted at that time.
func (o operated) tlsConfig() *tls.Config {
	return &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(s tls.ConnectionState) error {
		_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{DNSName: s.ServerName, Roots: o.trusted.Load()})
		return err
	}}
}

// certificate returns the certificate that a broker presents.
func (o operated) certificate(id int) *x509.Certificate {
	o.t.Helper()
	config := o.tlsConfig()
	config.ServerName = fmt.Sprintf("%s-%d.%[1]s-nodes.%[3]s.svc.cluster.local", o.cluster, id, o.Name)
	raw, err := o.Dial(o.t.Context(), "tcp", config.ServerName+":9092")
	must(o.t, err)
	conn := tls.Client(raw, config)
	defer conn.Close()
	must(o.t, conn.HandshakeContext(o.t.Context()))
	return conn.ConnectionState().PeerCertificates[0]
}

// login returns the options of a client for a KafkaUser with a generated password.
func (o operated) login(user string) []kgo.Opt {
	o.t.Helper()
	return o.loginWith(user, o.Secret(user, "password"))
}

func (o operated) loginWith(user, password string) []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(o.Get(o.object(), "{.status.bootstrapServers}")), o.Dialer(o.tlsConfig()),
		kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()),
	}
}

func (o operated) client(options []kgo.Opt, more ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(slices.Concat(options, more)...)
	must(o.t, err)
	o.t.Cleanup(client.Close)
	return client
}

func (o operated) admin() *admin.Client { return admin.NewClient(o.client(o.login("admin")), Timeout) }

// expectMembers waits until exactly the given brokers are registered and have replicas, and until
// the quorum has the given voters. It returns the quorum.
func (o operated) expectMembers(brokers, voters string) (quorum *admin.Quorum) {
	o.t.Helper()
	client := o.admin()
	Eventually(o.t, "the members", func() (err error) {
		var partitions map[moves.Key]moves.Partition
		var registered, holders []int32
		list, listErr := client.Brokers(o.t.Context())
		_, partitions, placementErr := client.Placement(o.t.Context())
		if quorum, err = client.DescribeQuorum(o.t.Context()); errors.Join(err, listErr, placementErr) != nil {
			return errors.Join(err, listErr, placementErr)
		}
		for _, b := range list {
			if registered = append(registered, b.ID); b.Rack == nil || *b.Rack != Zone {
				return fmt.Errorf("broker %d is not in rack %s", b.ID, Zone)
			}
		}
		for key, p := range partitions {
			if holders = append(holders, p.Replicas...); len(p.ISR) != len(p.Replicas) {
				return fmt.Errorf("%s is under-replicated", key)
			}
		}
		slices.Sort(holders)
		got := []string{admin.JoinIDs(registered), admin.JoinIDs(slices.Compact(holders)), admin.JoinIDs(quorum.VoterIDs())}
		if !slices.Equal(got, []string{brokers, brokers, voters}) {
			return fmt.Errorf("the brokers, the brokers with replicas and the voters are %q", got)
		}
		return nil
	})
	return quorum
}

// awaitConfig waits until a property has a value that is not its default, or is reset if want is empty.
func (o operated) awaitConfig(r admin.ConfigResource, name, want string) {
	o.t.Helper()
	client := o.admin()
	Eventually(o.t, name, func() error {
		entries, err := client.DescribeConfigs(o.t.Context(), r)
		got := ""
		for _, e := range entries {
			if e.Name == name && !e.IsDefault() && e.Value != nil {
				got = *e.Value
			}
		}
		if err == nil && got != want {
			err = fmt.Errorf("got %q, want %q", got, want)
		}
		return err
	})
}

// managedResource returns a topic, a user or a connector of the cluster.
func (o operated) managedResource(kind, name, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: %s/v1, kind: %s, metadata: {name: %s, labels: {%[1]s/cluster: %[4]s}}, spec: %[5]s}\n", operatorGroup, kind, name, o.cluster, spec)
}
