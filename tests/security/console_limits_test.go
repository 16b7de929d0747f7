package security

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/job"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/consoleapi"
)

// randomText returns text that Snappy cannot compress.
func randomText(n int) string {
	var text strings.Builder
	for text.Len() < n {
		text.WriteString(rand.Text())
	}
	return text.String()[:n]
}

// TestConsoleLimitsAndPermissions checks the sizes of messages, the preconditions of a redrive, and the lag. The
// console's own user may not read topics. jana may read them and write to small, but not read configurations.
func TestConsoleLimitsAndPermissions(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	password := filepath.Join(t.TempDir(), "password")
	check(os.WriteFile(password, []byte("secret\n"), 0o600))
	brokers := node.Start(t, node.Options{Flags: append([]string{"--first-user", "root", "--first-user-password-file", password}, node.SetFlags(
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=PLAIN", "super.users=User:root;User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "message.max.bytes=4000000",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
	)...)}).Kafka
	asRoot := func(option kgo.Opt) *kgo.Client {
		login := kgo.SASL(plain.Auth{User: "root", Pass: "secret"}.AsMechanism())
		client, err := kgo.NewClient(option, login, kgo.SeedBrokers(brokers), kgo.ProducerBatchCompression(kgo.NoCompression()))
		check(err)
		t.Cleanup(client.Close)
		return client
	}
	root := asRoot(kgo.ProducerBatchMaxBytes(4_000_000))
	cluster := kadm.NewClient(root)
	for _, user := range []string{"jana", "console"} {
		_, err := cluster.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}})
		check(err)
	}
	allow := func(user string, op acl.Operation, on acl.ResourceType, name string) acl.Rule {
		return acl.Rule{Resource: on, Name: name, Pattern: acl.Literal, Principal: "User:" + user, Host: "*", Operation: op, Permission: acl.Allow}
	}
	check(admin.NewClient(root, waitTimeout).CreateACLs(t.Context(), []acl.Rule{
		allow("console", acl.Describe, acl.Cluster, acl.ClusterName), allow("console", acl.Describe, acl.Topic, "*"), allow("console", acl.Describe, acl.Group, "*"),
		allow("jana", acl.Read, acl.Topic, "*"), allow("jana", acl.Write, acl.Topic, "small"),
	}))
	for topic, configs := range map[string]map[string]*string{
		"large": nil, "letters": nil, "lag": nil,
		"small": {"max.message.bytes": new("3000")}, "compacted": {"cleanup.policy": new("compact")},
	} {
		_, err := cluster.CreateTopic(t.Context(), 1, 1, configs, topic)
		check(err)
	}
	letter := func(queue, origin, key, value string) {
		headers := []kgo.RecordHeader{{Key: "__connect.errors.topic", Value: []byte(origin)}}
		check(root.ProduceSync(t.Context(), &kgo.Record{Topic: queue, Key: []byte(key), Value: []byte(value), Headers: headers}).FirstErr())
	}
	letter("compacted", "small", "unsent", "v")
	letter("letters", "large", "k", randomText(1_500_000))
	keys := ""
	for i := range 9 {
		letter("letters", "small", fmt.Sprint(i), randomText(1000))
		keys += fmt.Sprint(i)
	}
	console := node.StartService(t, "console", brokers,
		"schema.registry.url=", "connect.url=", "moldau.console.sql.url=", "moldau.console.refresh.ms=100",
		"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "authentication.method=BASIC",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="console" password="secret";`)
	c := consoleapi.Console{T: t, URL: console.URL}

	const redrive = " POST /topics/letters/redrive?from=oldest"
	c.Expect(`root POST /topics/compacted/redrive?from=oldest {"remove":true}`, "4", "nothing was sent, because the messages could not be deleted")
	c.Expect("jana"+redrive+` {"remove":true}`, "403", "nothing was sent")
	c.Expect("jana"+redrive+" {}", "403", "--transactional-id letters.moldau- --prefixed")
	for on, op := range map[acl.ResourceType]acl.Operation{acl.Group: acl.Read, acl.TransactionalID: acl.Write} {
		rule := allow("jana", op, on, "letters.moldau-")
		rule.Pattern = acl.Prefixed
		check(admin.NewClient(root, waitTimeout).CreateACLs(t.Context(), []acl.Rule{rule}))
	}
	c.Await("jana"+redrive+"&dry=1 {}", `"done":true`)
	c.Expect("jana"+redrive+" {}", "200", `"to":{"small":9},"unknown":1,"skipped":{"you are not authorized to write to the original topic":1},"sent":9`)
	letter("letters", "small", "unsent", randomText(3000))
	letter("letters", "small", "z", strings.Repeat("z", 10_000)) // it fits when it is compressed
	c.Expect("root"+redrive+"&dry=1 {}", "200", `"to":{"large":1,"small":1},"unknown":1,"skipped":{"an earlier redrive`)
	c.Expect("root"+redrive+" {}", "200", `"sent":2`)
	c.Expect(`root POST /topics/large/records {"value":"`+randomText(1_500_000)+`"}`, "200", `"offset":2`)
	line := func(key string, size int) string {
		return fmt.Sprintf(`{"key":%q,"value":%q}`+"\n", key, randomText(size))
	}
	c.Expect("root POST /topics/small/import "+line("unsent", 1)+line("unsent", 3000), "400", "line 2: the message exceeds")
	c.Expect("root POST /topics/small/import "+line("a", 2000)+line("b", 2000), "200", `"records":2`)

	want := keys + "zab"
	reader := asRoot(kgo.ConsumeTopics("small"))
	got := ""
	for !t.Failed() && !strings.HasSuffix(got, "b") {
		reader.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) { got += string(r.Key) })
	}
	if got != want {
		t.Errorf("the topic has the keys %s, want %s", got, want)
	}

	for range 300 {
		letter("letters", "small", "k", "v")
	}
	awaitJob := func(want job.State) {
		wait.For(t, waitTimeout, func() error {
			r, err := job.Load(t.Context(), root, "letters", "user jana", "slow")
			return wait.Expect(r != nil && r.State == want, "the job is %+v: %v", r, err)
		})
	}
	c.Expect(`jana POST /topics/letters/redrive?from=offset&at=12&job=slow {"rate":1}`, "200", `"id":"slow"`)
	awaitJob(job.Running)
	check(admin.NewClient(root, waitTimeout).SetPassword(t.Context(), "jana", "another"))
	awaitJob(job.Interrupted)

	writer := asRoot(kgo.TransactionalID("lag"))
	check(writer.BeginTransaction())
	check(writer.ProduceSync(t.Context(), &kgo.Record{Topic: "lag", Value: []byte("0")}).FirstErr())
	check(writer.EndTransaction(t.Context(), kgo.TryCommit))
	offsets := kadm.Offsets{}
	offsets.AddOffset("lag", 0, 1, -1)
	check(cluster.CommitAllOffsets(t.Context(), "g", offsets))
	c.Await("root GET /group?name=g", `"committed":1,"end":2,"lag":0`)
	check(root.ProduceSync(t.Context(), &kgo.Record{Topic: "lag", Value: []byte("2")}).FirstErr())
	c.Await("root GET /group?name=g", `"committed":1,"end":3,"lag":1`)
}
