package streams

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/disk"
)

// instanceEnv is the environment variable that passes the brokers to an instance process.
const instanceEnv = "STREAMS_INSTANCE"

// TestMain runs an instance of the counting application if a test started the process as one.
func TestMain(m *testing.M) {
	brokers := os.Getenv(instanceEnv)
	if brokers == "" {
		os.Exit(m.Run())
	}
	fmt.Println(count(brokers, os.Args[1], os.Args[2]))
	os.Exit(1)
}

// count runs until it is killed. At the first record with the value freezeAt, it stops itself with
// SIGSTOP, after it has counted the record and before it commits.
func count(brokers, dir, freezeAt string) error {
	freeze := sync.OnceFunc(func() {
		woken := make(chan os.Signal, 1)
		signal.Notify(woken, syscall.SIGCONT)
		_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP) // the test waits for the process to stop
		<-woken
	})
	b := streams.New("counting")
	in := streams.From(b, "in", streams.String{}, streams.String{})
	in.Group().Count("counts").To("out")
	in.Peek(func(r streams.Record[string, string]) {
		if r.Value == freezeAt {
			freeze()
		}
	})
	topology, err := b.Build()
	if err != nil {
		return err
	}
	app, err := streams.NewApp(topology, streams.Config{
		Brokers: []string{brokers}, Stores: disk.In(dir), Logger: slog.New(slog.NewTextHandler(os.Stdout, nil)),
		Client: []kgo.Opt{kgo.SessionTimeout(2 * time.Second), kgo.HeartbeatInterval(100 * time.Millisecond)},
	})
	if err != nil {
		return err
	}
	return app.Run(context.Background())
}

// TestZombieAndKill freezes an instance in the middle of its work, and resumes it after a second
// instance has repeated that work. The second instance is then killed and restarted with its state
// directory. The committed count of each key must always increase by one.
func TestZombieAndKill(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Flags: []string{"--set", "group.initial.rebalance.delay.ms=0", "--set", "group.min.session.timeout.ms=1000"}})
	c := newCounted(t, n.Kafka)
	zombie := instance(t, n.Kafka, t.TempDir(), "freeze")
	c.send("before")
	c.read()

	c.send("freeze")
	var status syscall.WaitStatus
	if _, err := syscall.Wait4(zombie.Pid, &status, syscall.WUNTRACED, nil); err != nil || !status.Stopped() {
		t.Fatalf("the instance did not freeze: %v, %v", status, err)
	}
	dir := t.TempDir()
	other := instance(t, n.Kafka, dir, "never")
	c.awaitCommit() // an open transaction of the zombie may block consumers
	if err := zombie.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	c.send("woken")
	c.read()

	if err := other.Kill(); err != nil {
		t.Fatal(err)
	}
	c.send("alone") // only the zombie can count these, so it has attempted its old commit by then
	c.read()
	instance(t, n.Kafka, dir, "never")
	c.send("back")
	c.read()
}

// instance starts a process with its state in dir. Its log is shown if the test fails.
func instance(t *testing.T, brokers, dir, freezeAt string) *os.Process {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	cmd := exec.Command(self, dir, freezeAt)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), instanceEnv+"="+brokers), &log, &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	alarm := time.AfterFunc(timeout, func() { _ = cmd.Process.Kill() })
	t.Cleanup(func() {
		alarm.Stop()
		_ = cmd.Process.Kill() // it may have exited already
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("process %d:\n%s", cmd.Process.Pid, log.Bytes())
		}
	})
	return cmd.Process
}

// counted writes the input and checks the counts.
type counted struct {
	t          *testing.T
	ctx        context.Context
	cl         *kgo.Client
	sent, seen int64
	counts     map[string]int64
}

func newCounted(t *testing.T, brokers string) *counted {
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.ConsumeTopics("out"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	if _, err := kadm.NewClient(cl).CreateTopics(ctx, 4, 1, nil, "in", "out"); err != nil {
		t.Fatal(err)
	}
	cl.ForceMetadataRefresh()
	return &counted{t: t, ctx: ctx, cl: cl, counts: map[string]int64{}}
}

func (c *counted) send(value string) {
	c.t.Helper()
	var records []*kgo.Record
	for i := range 200 {
		records = append(records, &kgo.Record{Topic: "in", Key: fmt.Append(nil, "k", i%20), Value: []byte(value)})
	}
	if err := c.cl.ProduceSync(c.ctx, records...).FirstErr(); err != nil {
		c.t.Fatal(err)
	}
	c.sent += int64(len(records))
}

// read waits for the count of each record that was sent.
func (c *counted) read() {
	c.t.Helper()
	for c.seen < c.sent {
		fetches := c.cl.PollFetches(c.ctx)
		if c.ctx.Err() != nil {
			c.t.Fatalf("%d of %d records were counted", c.seen, c.sent)
		}
		for _, r := range fetches.Records() {
			key := string(r.Key)
			c.seen++
			c.counts[key]++
			if n, err := (streams.Int64{}).Decode(r.Value); n != c.counts[key] {
				c.t.Fatalf("count number %d of %s is %d (%v)", c.counts[key], key, n, err)
			}
		}
	}
}

// awaitCommit waits until the application has committed all records that were sent.
func (c *counted) awaitCommit() {
	c.t.Helper()
	var done int64
	err := wait.Until(c.ctx, func() error {
		offsets, err := kadm.NewClient(c.cl).FetchOffsets(c.ctx, "counting")
		if err != nil {
			return wait.Abort(err)
		}
		done = 0
		offsets.Each(func(o kadm.OffsetResponse) { done += max(0, o.At) })
		return wait.Expect(done >= c.sent, "the group lags")
	})
	if err != nil {
		c.t.Fatalf("%d of %d records were committed: %v", done, c.sent, err)
	}
}
