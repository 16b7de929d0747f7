package validation

import (
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	timeout   = time.Minute
	validated = " -c confluent.value.schema.validation=true"
	payloads  = validated + " -c moldau.schema.validate.payload=true"
)

// site is a node and its clients.
type site struct {
	*testing.T
	node     *node.Node
	client   *kgo.Client
	registry *registryclient.Client
	env      []string
}

func newSite(t *testing.T, properties ...string) *site {
	s := &site{T: t, node: node.Start(t, node.Options{Flags: node.SetFlags(properties...)})}
	absent := "http://" + ports.Address(t) // keeps commands away from the default ports
	s.env = []string{"MOLDAU_REGISTRY=" + absent, "MOLDAU_CONNECT=" + absent, "MOLDAU_SQL=" + absent}
	s.connect()
	return s
}

// connect opens new connections, whose Produce requests name their topics.
func (s *site) connect(opts ...kgo.Opt) {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(s.node.Kafka), kgo.ClientID("careless"), kgo.MaxVersions(kversion.V3_9_0()))...)
	s.must(err)
	s.Cleanup(client.Close)
	s.client = client
}

func (s *site) withRegistry() *site {
	s.useRegistry(node.Service(s, "registry", s.node.Kafka, "schema.compatibility.level=none"))
	return s
}

func (s *site) useRegistry(url string) {
	s.registry = &registryclient.Client{Endpoint: jsonapi.Endpoint{Name: "the registry", URL: url, HTTP: http.DefaultClient}}
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) contains(text, want string) {
	s.Helper()
	if !strings.Contains(text, want) {
		s.Fatalf("want %q in: %s", want, text)
	}
}

func (s *site) file(text string) string {
	path := filepath.Join(s.TempDir(), "file")
	s.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// try runs a command. If it fails, the output ends with FAILED.
func (s *site) try(line string) string {
	cmd := exec.CommandContext(s.Context(), node.Binary(s), strings.Fields(line)...)
	cmd.Env = append(append(os.Environ(), "MOLDAU_BROKERS="+s.node.Kafka), s.env...)
	if s.registry != nil {
		cmd.Env = append(cmd.Env, "MOLDAU_REGISTRY="+s.registry.URL)
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Sprintf("%s%v: FAILED", out, err)
	}
	return string(out)
}

func (s *site) cli(line string) string {
	s.Helper()
	out := s.try(line)
	if strings.HasSuffix(out, "FAILED") {
		s.Fatalf("%s: %s", line, out)
	}
	return out
}

func (s *site) get(url string) string {
	resp, err := http.Get(url)
	s.must(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	s.must(err)
	return string(body)
}

// register returns the prefix of the values that use a schema.
func (s *site) register(subject, kind, text string) (prefix string) {
	s.Helper()
	wait.For(s, timeout, func() error {
		added, err := s.registry.Register(s.Context(), subject, registryclient.Schema{Type: kind, Schema: text}, false)
		prefix = string(binary.BigEndian.AppendUint32([]byte{0}, uint32(added.ID)))
		return err
	})
	return prefix
}

func values(all ...string) (records []batch.NewRecord) {
	for _, v := range all {
		records = append(records, batch.NewRecord{Value: []byte(v)})
	}
	return records
}

func (s *site) batch(topic string, opts batch.BuilderOptions, records ...batch.NewRecord) kmsg.ProduceRequestTopic {
	b := batch.NewBuilder(opts)
	for _, r := range records {
		r.Timestamp = time.Now().UnixMilli()
		s.must(b.Append(r))
	}
	raw, err := b.Build(batch.NewCodecs(batch.Limits{}))
	s.must(err)
	return kmsg.ProduceRequestTopic{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}}}
}

func (s *site) plain(topic string, all ...string) kmsg.ProduceRequestTopic {
	return s.batch(topic, batch.BuilderOptions{}, values(all...)...)
}

// send sends one request. For each batch, it returns the error code, the offset, the invalid records and the message.
func (s *site) send(batches ...kmsg.ProduceRequestTopic) (results string) {
	s.Helper()
	resp, err := (&kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 30_000, Topics: batches}).RequestWith(s.Context(), s.client.SeedBrokers()[0])
	s.must(err)
	for _, t := range resp.Topics {
		p := t.Partitions[0]
		results += fmt.Sprintf("%s@%d", kafka.ErrorCode(p.ErrorCode).Name(), p.BaseOffset)
		for _, r := range p.ErrorRecords {
			results += fmt.Sprintf("#%d", r.RelativeOffset)
		}
		if p.ErrorMessage != nil {
			results += " " + *p.ErrorMessage
		}
		results += "\n"
	}
	return results
}

// expect retries a batch as a producer does, and checks its final result.
func (s *site) expect(want string, b kmsg.ProduceRequestTopic) {
	s.Helper()
	var got string
	wait.For(s, timeout, func() error {
		got = s.send(b)
		return wait.Expect(!strings.HasPrefix(got, "NOT_"), "%s", got)
	})
	s.contains(got, want)
}
