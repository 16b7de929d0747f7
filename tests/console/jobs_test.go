package console

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/job"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/consoleapi"
)

func numbers(from, to int) (list []string) {
	for i := from; i < to; i++ {
		list = append(list, fmt.Sprint(i))
	}
	return list
}

// expectOnce checks that a topic has exactly the given values, in any order. It appends a record to each partition.
func (l *ledger) expectOnce(topic string, isolation kgo.IsolationLevel, want []string) {
	l.Helper()
	client := l.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(isolation),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	ends := map[int32]int64{}
	for partition := int32(0); ; partition++ {
		last := &kgo.Record{Topic: topic, Key: []byte("end"), Partition: partition}
		end, err := client.ProduceSync(l.Context(), last).First()
		if err != nil && partition > 0 {
			break
		}
		l.must(err)
		ends[partition] = end.Offset
	}
	ctx, cancel := context.WithTimeout(l.Context(), waitTimeout)
	defer cancel()
	var got []string
	for len(ends) > 0 {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if r.Value != nil {
				got = append(got, string(r.Value))
			} else if r.Offset == ends[r.Partition] {
				delete(ends, r.Partition)
			}
		})
		l.must(ctx.Err())
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		l.Fatalf("topic %s has %d values, want %d: %.300s", topic, len(got), len(want), fmt.Sprint(got))
	}
}

// letters writes dead letters of a topic. The value of each is its original offset.
func (l *ledger) letters(queue, origin string, values []string) {
	l.Helper()
	var list []*kgo.Record
	for _, value := range values {
		letter := &kgo.Record{Topic: queue, Value: []byte(value)}
		for _, h := range [][2]string{{"topic", origin}, {"partition", "0"}, {"offset", value}} {
			header := kgo.RecordHeader{Key: "__connect.errors." + h[0], Value: []byte(h[1])}
			letter.Headers = append(letter.Headers, header)
		}
		list = append(list, letter)
	}
	l.must(l.client().ProduceSync(l.Context(), list...).FirstErr())
}

// awaitJob waits until a job has a state and has sent more than a number of records.
func (l *ledger) awaitJob(path string, state job.State, sent int) (r job.Record) {
	l.Helper()
	wait.For(l, waitTimeout, func() error {
		_, text := call(l.T, l.console, "GET", path, "")
		r = job.Record{}
		l.must(json.Unmarshal([]byte(text), &r))
		return wait.Expect(r.State == state && r.Sent > sent, "the job is %s", text)
	})
	return r
}

func TestRedriveRemembers(t *testing.T) {
	t.Parallel()
	brokers := startSmallNode(t)
	console := node.Service(t, "console", brokers, quickConsole()...)
	t.Run("stop, repeat and recreate", func(t *testing.T) {
		l := newLedger(t, brokers, console)
		l.create("a", "a.dlq")
		l.letters("a.dlq", "a", numbers(0, 200))
		l.post("/topics/a.dlq/redrive?job=1", `{"rate":1,"total":200}`, `"state":"running"`)
		l.awaitJob("/topics/a.dlq/jobs/1", job.Running, 0)
		l.post("/topics/a.dlq/jobs/1/stop", "")
		l.awaitJob("/topics/a.dlq/jobs/1", job.Stopped, 0)
		l.letters("a.dlq", "a", []string{"200"}) // a record that has failed again is not part of the job
		l.post("/topics/a.dlq/redrive?job=1&continue=1", `{}`)
		done := l.awaitJob("/topics/a.dlq/jobs/1", job.Done, 0)
		if done.Sent != 200 || len(done.Skipped) > 0 {
			t.Errorf("got %+v, want 200 sent", done)
		}
		l.command("topic redrive a.dlq", "1 sent to a\n200 skipped because an earlier redrive")
		l.post("/topics/a.dlq/redrive", `{}`, `"to":{},"unknown":0`, `an earlier redrive has sent the message":201`)
		l.command("topic delete a.dlq", "")
		l.create("a.dlq")
		l.letters("a.dlq", "a", numbers(201, 210))
		l.command("topic redrive a.dlq --delete", "9 sent to a\nthe dead letters were deleted")
		l.expectOnce("a", kgo.ReadUncommitted(), numbers(0, 210))
	})
	t.Run("filtered and concurrent", func(t *testing.T) {
		l := newLedger(t, brokers, console)
		l.create("b", "b.dlq")
		l.letters("b.dlq", "b", numbers(0, 20_000))
		l.post("/topics/b.dlq/redrive?from=oldest&q=7", `{}`, `"done":true`)
		var both sync.WaitGroup
		both.Go(func() { call(t, console, "POST", "/topics/b.dlq/redrive", `{}`) })
		l.command("topic redrive b.dlq", "skipped because an earlier redrive")
		both.Wait()
		l.expectOnce("b", kgo.ReadUncommitted(), numbers(0, 20_000))
	})
}

// smallSteps makes an import into a topic slow enough to interrupt it.
const smallSteps = "--config max.message.bytes=70000"

func csvOf(values []string) string { return "value\n" + strings.Join(values, "\n") }

// The console is killed during an import and a redrive, and another console continues both.
func TestJobsSurviveTheirConsole(t *testing.T) {
	peer.Heavy(t)
	brokers := startSmallNode(t)
	first := node.StartService(t, "console", brokers, quickConsole()...)
	l := newLedger(t, brokers, first.URL)
	other := newLedger(t, brokers, node.Service(t, "console", brokers, quickConsole()...))
	l.create("a", "a.dlq")
	l.command("topic create rows --partitions 3 "+smallSteps, "")
	l.letters("a.dlq", "a", numbers(0, 1000))
	const redrive, upload = "/topics/a.dlq/jobs/r", "/topics/rows/jobs/i"
	l.post("/topics/a.dlq/redrive?job=r", `{"rate":10}`)
	other.awaitJob(redrive, job.Running, 0)
	other.post(redrive+"/stop", "")
	stopped := other.awaitJob(redrive, job.Stopped, 0)
	l.awaitJob(redrive, job.Stopped, 0)
	l.post("/topics/a.dlq/redrive?job=r&continue=1", `{"rate":10}`)
	other.awaitJob(redrive, job.Running, stopped.Sent)

	rows := numbers(0, 300_000)
	l.post("/topics/rows/import?job=i", csvOf(rows))
	l.awaitJob(upload, job.Running, 0)
	l.must(first.Process.Kill())
	other.awaitJob(redrive, job.Interrupted, 0)
	other.awaitJob(upload, job.Interrupted, 0)
	other.awaitAPI("/jobs", `"kind":"import"`)
	other.post("/topics/rows/import?job=i&continue=1", csvOf(rows[1:]))
	failed := other.awaitJob(upload, job.Failed, 0)
	if !strings.Contains(failed.Error, "choose the same file") {
		t.Errorf("another file causes the error %q", failed.Error)
	}
	other.post("/topics/rows/import?job=i&continue=1", csvOf(rows))
	other.post("/topics/a.dlq/redrive?job=r&continue=1", `{}`)
	other.awaitJob(redrive, job.Done, 0)
	other.awaitJob(upload, job.Done, 0)
	other.expectOnce("a", kgo.ReadCommitted(), numbers(0, 1000))
	other.expectOnce("rows", kgo.ReadCommitted(), rows)
}

// The console authorizes these users itself. mover may use all topics, but may not read their configuration.
func TestJobsOfLimitedUsers(t *testing.T) {
	t.Parallel()
	flags := node.SetFlags("offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
	brokers := node.Start(t, node.Options{Flags: append(consoleapi.AuthorizerFlags(), flags...)}).Kafka
	process, cluster := consoleapi.StartSecured(t, brokers)
	c, l := consoleapi.Console{T: t, URL: process.URL}, newLedger(t, brokers, process.URL)
	l.create("a", "a.dlq")
	l.command("topic create keyed --partitions 1 --config cleanup.policy=compact", "")
	l.letters("a.dlq", "a", numbers(1, 1000))
	c.Await("mover POST /topics/a/import?dry=1 value\n0", "--group a.moldau- --prefixed")
	c.Expect("mover POST /topics/a/import value\n0", "200", `"records":1`)
	c.Expect("mover POST /topics/a.dlq/redrive {}", "403", "--group a.dlq.moldau- --prefixed")

	rule := func(op acl.Operation, on acl.ResourceType, name string, permission acl.Permission) acl.Rule {
		return acl.Rule{
			Resource: on, Name: name, Pattern: acl.Prefixed,
			Principal: "User:mover", Host: "*", Operation: op, Permission: permission,
		}
	}
	rules := []acl.Rule{rule(acl.DescribeConfigs, acl.Topic, "keyed", acl.Deny)}
	for _, prefix := range []string{"keyed.moldau-", "a.dlq.moldau-"} {
		rules = append(rules, rule(acl.Read, acl.Group, prefix, acl.Allow))
		rules = append(rules, rule(acl.Write, acl.TransactionalID, prefix, acl.Allow))
	}
	l.must(cluster.CreateACLs(t.Context(), rules))
	c.Await("mover POST /topics/a.dlq/redrive?dry=1 {}", `"done":true`)

	const file = "key,value\na,0\nb,1\nc,2\n%s,3\ne,4\n"
	c.Expect("root POST /topics/keyed/import "+fmt.Sprintf(file, ""), "400", "line 5 has no key")
	c.Expect("mover POST /topics/keyed/import?job=i "+fmt.Sprintf(file, ""), "200", `"stored":true`)
	c.Await("mover GET /topics/keyed/jobs/i", "rejects line 5")
	c.Expect("mover POST /topics/keyed/import?job=i&continue=1 "+fmt.Sprintf(file, "d"), "200", "")
	c.Await("mover GET /topics/keyed/jobs/i", `"state":"done"`)
	l.expectOnce("keyed", kgo.ReadUncommitted(), numbers(0, 5))

	// A rejection late in a step leaves gaps between the rows of several partitions, which the progress must list.
	l.command("topic create keyed-large --partitions 3 --config cleanup.policy=compact", "")
	l.must(cluster.CreateACLs(t.Context(), []acl.Rule{
		rule(acl.Read, acl.Group, "keyed-large.", acl.Allow),
		rule(acl.Write, acl.TransactionalID, "keyed-large.", acl.Allow),
	}))
	c.Await("mover POST /topics/keyed-large/import?dry=1 key,value\na,0", `"notStored":""`)
	lines := []string{"key,value"}
	for _, n := range numbers(0, 2*job.StepRecordsMax) {
		lines = append(lines, n+","+n)
	}
	large := strings.Join(lines, "\n")
	c.Expect("mover POST /topics/keyed-large/import?job=i "+strings.Replace(large, "\n9500,", "\n,", 1), "200", "")
	c.Await("mover GET /topics/keyed-large/jobs/i", "rejects line 9502")
	c.Expect("mover POST /topics/keyed-large/import?job=i&continue=1 "+large, "200", "")
	c.Await("mover GET /topics/keyed-large/jobs/i", `"state":"done"`)
	l.expectOnce("keyed-large", kgo.ReadUncommitted(), numbers(0, 2*job.StepRecordsMax))

	c.Expect("root GET /jobs", "200", `"jobs":[]`)
	c.Expect("root GET /topics/keyed/jobs/i", "404", "")
	c.Expect("mover DELETE /topics/keyed/jobs/i", "200", "")
	c.Expect("mover POST /topics/keyed/import?job=i&continue=1 "+fmt.Sprintf(file, "d"), "404", "no longer exists")

	c.Expect(`mover POST /topics/a.dlq/redrive?job=r {"rate":5}`, "200", "")
	c.Await("mover GET /topics/a.dlq/jobs/r", `"to":{"a":`)
	c.Expect("root POST /topics/a.dlq/jobs/r/stop", "404", "")
	l.must(cluster.CreateACLs(t.Context(), []acl.Rule{rule(acl.Read, acl.Topic, "a.dlq", acl.Deny)}))
	c.Await("mover GET /topics/a.dlq/jobs/r", `"state":"failed"`)
}
