package rest

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// jvm runs testdata/Consumers.java.
type jvm struct {
	in    io.Writer
	out   *bufio.Scanner
	names int
}

func startJVM(t *testing.T) *jvm {
	cmd := kafkajvm.Server(t).Command(filepath.Join("testdata", "Consumers.java"))
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		_ = cmd.Wait()         // reports the kill
	})
	return &jvm{in: in, out: bufio.NewScanner(out)}
}

func (j *jvm) run(t *testing.T, words ...any) string {
	t.Helper()
	_, err := fmt.Fprintln(j.in, words...)
	must(t, err)
	for j.out.Scan() {
		result, ok := strings.CutPrefix(j.out.Text(), "=")
		if ok {
			return result
		}
	}
	t.Fatalf("the JVM has exited during %v", words)
	return ""
}

// member is a Java consumer or a consumer instance with manual commits. The values of the topic orders are digits.
type member struct {
	poll   func() (values string)
	commit func() (stored bool)
	close  func()
	// joinsInPoll is true for a Java consumer, which takes part in a rebalance only during a poll.
	joinsInPoll bool
}

// group is a consumer group in a cluster of its own.
type group struct {
	client
	java     *jvm
	address  string
	options  node.Options
	node     *node.Node
	interval int // max.poll.interval.ms
}

func newGroup(t *testing.T, java *jvm, interval int) *group {
	g := &group{java: java, address: ports.Address(t), interval: interval}
	g.options = nodeAt(g.address)
	g.node = node.Start(t, g.options)
	g.client = startProxy(t, g.address, fmt.Sprint("consumer.max.poll.interval.ms=", interval))
	g.createTopic("orders", 1)
	return g
}

func (g *group) join(kind string) member {
	if kind == "java" {
		g.java.names++
		name := g.java.names
		g.java.run(g.t, "subscribe", name, g.address, "g", g.interval)
		m := member{
			poll:        func() string { return g.java.run(g.t, "poll", name) },
			commit:      func() bool { return g.java.run(g.t, "commit", name) == "" },
			close:       sync.OnceFunc(func() { g.java.run(g.t, "close", name) }),
			joinsInPoll: true,
		}
		g.t.Cleanup(m.close)
		return m
	}
	instance := g.subscribe("g", "orders", false)
	return member{
		poll: func() (values string) {
			body, _ := g.try("GET "+instance+"/records?timeout=200", "", 200) // an error has no records
			var list []struct{ Value int }
			_ = json.Unmarshal([]byte(body), &list)
			for _, r := range list {
				values += fmt.Sprint(r.Value)
			}
			return values
		},
		commit: func() bool {
			_, err := g.try("POST "+instance+"/offsets", "", 200)
			return err == nil
		},
		close: func() { g.expect("DELETE "+instance, "", 204) },
	}
}

// produce uses a new producer, because a restore also removes sequence numbers.
func (g *group) produce(digits string) {
	g.t.Helper()
	native := kafkaClient(g.t, g.address)
	for _, digit := range []byte(digits) {
		must(g.t, native.ProduceSync(g.t.Context(), &kgo.Record{Topic: "orders", Value: []byte{digit}}).FirstErr())
	}
}

// receive polls until the last of the values arrives, and checks that the members have received exactly those values.
func (g *group) receive(want string, members ...member) {
	g.t.Helper()
	var got string
	wait.For(g.t, waitTimeout, func() error {
		for _, m := range members {
			got += m.poll()
		}
		return wait.Expect(strings.HasSuffix(got, want[len(want)-1:]), "got %q, want %q", got, want)
	})
	if got != want {
		g.t.Errorf("got %q, want %q", got, want)
	}
}

// await waits until the group has a state, and checks that the members receive no records until then.
func (g *group) await(state string, members ...member) {
	g.t.Helper()
	wait.For(g.t, waitTimeout, func() error {
		for _, m := range members {
			if m.joinsInPoll && m.poll() != "" {
				g.t.Error("a member has received records again")
			}
		}
		_, err := g.try("GET "+g.cluster()+"/consumer-groups/g", "", 200, state)
		return err
	})
}

// snapshot copies the node's directory, and returns the function that puts the copy back.
func (g *group) snapshot() (restore func()) {
	copied := filepath.Join(g.t.TempDir(), "copy")
	g.node.Kill()
	must(g.t, os.CopyFS(copied, os.DirFS(g.node.Data)))
	g.options.Data = g.node.Data
	g.node = node.Start(g.t, g.options)
	return func() {
		g.node.Kill()
		g.options.Data = copied
		node.Start(g.t, g.options).Kill() // skips the leader epoch of the lost history, as a restore from a backup does
		g.node = node.Start(g.t, g.options)
	}
}

// TestBesideJavaConsumer expects the same results from Java consumers, from instances, and from groups that have both.
func TestBesideJavaConsumer(t *testing.T) {
	t.Parallel()
	java := startJVM(t)
	const patient = 300_000
	for _, kinds := range [][2]string{{"java", "java"}, {"java", "rest"}, {"rest", "java"}, {"rest", "rest"}} {
		name := kinds[0] + " then " + kinds[1] + ": "
		t.Run(name+"a commit during a rebalance is stored", func(t *testing.T) {
			g := newGroup(t, java, patient)
			first := g.join(kinds[0])
			g.produce("12")
			g.receive("12", first)
			second := g.join(kinds[1])
			g.await("PREPARING_REBALANCE", second)
			if !first.commit() {
				t.Error("the commit has failed")
			}
			g.await("STABLE", first, second)
			g.produce("3")
			g.receive("3", first, second)
		})
		t.Run(name+"a late commit fails", func(t *testing.T) {
			g := newGroup(t, java, 3000)
			first := g.join(kinds[0])
			g.produce("12")
			g.receive("12", first)
			members := "GET " + g.cluster() + "/consumer-groups/g/consumers"
			before := g.expect(members, "", 200)
			second := g.join(kinds[1])
			wait.For(t, waitTimeout, func() error { // until the second member has joined, although the first does not poll
				second.poll()
				after := g.expect(members, "", 200)
				_, err := g.try("GET "+g.cluster()+"/consumer-groups/g", "", 200, "STABLE")
				return cmp.Or(err, wait.Expect(after != before, "the members are %s", after))
			})
			if first.commit() {
				t.Error("the commit has succeeded")
			}
		})
		t.Run(name+"an offset of a lost history skips nothing", func(t *testing.T) {
			g := newGroup(t, java, patient)
			first := g.join(kinds[0])
			g.produce("1")
			g.receive("1", first)
			restore := g.snapshot()
			g.produce("23")
			g.receive("23", first)
			restore()
			g.produce("456")
			wait.For(t, waitTimeout, func() error { return wait.Expect(first.commit(), "the commit has failed") })
			first.close()
			g.receive("456", g.join(kinds[1]))
		})
	}
	for _, kind := range []string{"java", "rest"} {
		t.Run(kind+": a consumer follows a truncation", func(t *testing.T) {
			g := newGroup(t, java, patient)
			m := g.join(kind)
			g.produce("1")
			g.receive("1", m)
			restore := g.snapshot()
			g.produce("23")
			g.receive("23", m)
			restore()
			g.produce("456")
			g.receive("456", m)
		})
	}
	t.Run("Jackson writes the expected keys", func(t *testing.T) {
		for _, key := range jsonKeys() {
			got := java.run(t, "json", key[0])
			if got != key[1] {
				t.Errorf("%s: got %s, want %s", key[0], got, key[1])
			}
		}
	})
}
