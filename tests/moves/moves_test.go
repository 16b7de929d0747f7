package moves

import (
	"bufio"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework"
)

func TestMoldau(t *testing.T) {
	peer.Heavy(t)
	exercise(newCluster(t, framework.StartMoldau))
}

func TestApacheKafka(t *testing.T) {
	peer.Heavy(t)
	exercise(newCluster(t, framework.StartKafka))
}

// exercise runs every command that moves replicas while a producer writes.
func exercise(c *cluster) {
	l := c.begin(24_000)
	c.grow("20MB")
	c.killAndResume()
	c.shrink("20MB")
	c.drainDisk("20MB")
	c.maintain()
	c.checkNoThrottles()
	l.verify(c.seed)
}

// BenchmarkProducerLatency prints the ratio of the producer's p99 latency during each operation to
// its p99 latency before. Run it once on a quiet host, with -benchtime 1x.
func BenchmarkProducerLatency(b *testing.B) {
	c := newCluster(b, framework.StartMoldau)
	l := c.begin(240_000)
	time.Sleep(5 * time.Second) // the disks write back the initial records
	l.take()
	time.Sleep(20 * time.Second) // the period of the baseline
	baseline := l.p99("baseline")
	b.ReportMetric(float64(baseline)/float64(time.Millisecond), "baseline-p99-ms")
	for _, step := range []struct {
		name string
		run  func(throttle string)
	}{{"grow", c.grow}, {"shrink", c.shrink}, {"drain-disk", c.drainDisk}} {
		step.run("10MB")
		b.ReportMetric(float64(l.p99(step.name))/float64(baseline), step.name+"-p99-ratio")
	}
	l.verify(c.seed)
}

// await repeats a command until it prints want.
func (c *cluster) await(want string, args ...string) {
	c.t.Helper()
	wait.For(c.t, 5*time.Minute, func() error {
		out, _ := c.command(args...).CombinedOutput() // a failure prints something else
		if !strings.Contains(string(out), want) {
			return fmt.Errorf("moldau %s: want %q in:\n%s", strings.Join(args, " "), want, out)
		}
		return nil
	})
}

// begin grows the cluster to three brokers, and starts the load.
func (c *cluster) begin(records int) *load {
	c.AddBrokers(2)
	c.await("3 of 3 brokers in service", "cluster", "status")
	c.moldau("", "topic", "create", topic, "-p", "12", "-r", "2")
	c.moldau("completed 12 moves", "topic", "reassign", topic, "--replication-factor", "3")
	c.moldau("", "topic", "alter", topic, "-c", "min.insync.replicas=2")
	return startLoad(c.t, c.seed, records)
}

func (c *cluster) partitions() []admin.Partition {
	var topics []admin.Topic
	if err := json.Unmarshal([]byte(c.moldau("", "topic", "describe", topic, "--format", "json")), &topics); err != nil {
		c.t.Fatal(err)
	}
	return topics[0].Partitions
}

// count returns the number of replicas and of leaderships that a broker has.
func (c *cluster) count(id int32) (replicas, led int) {
	for _, p := range c.partitions() {
		if slices.Contains(p.Replicas, id) {
			replicas++
		}
		if p.Leader == id {
			led++
		}
	}
	return replicas, led
}

func (c *cluster) grow(throttle string) {
	c.AddBrokers(2)
	c.await("5 of 5 brokers in service", "cluster", "status")
	c.moldau("completed", "cluster", "rebalance", "--execute", "--throttle", throttle, "--disk-limit", "1")
	for id := range int32(5) {
		if replicas, _ := c.count(id + 1); replicas < 6 || replicas > 9 {
			c.t.Fatalf("broker %d has %d of 36 replicas", id+1, replicas)
		}
	}
}

// killAndResume kills the command during a throttled move. It cancels the move the first time, and
// runs the command again the second time.
func (c *cluster) killAndResume() {
	before := c.partitions()[0].Replicas
	to := slices.DeleteFunc([]int32{1, 2, 3, 4, 5}, func(id int32) bool { return slices.Contains(before, id) })
	to = append(to, before[0])
	move := []string{"topic", "reassign", topic + ":0", "--replicas", admin.JoinIDs(to), "--throttle"}
	for _, resume := range []bool{false, true} {
		cmd := c.command(append(move, "1")...)
		if err := cmd.Start(); err != nil {
			c.t.Fatal(err)
		}
		c.await("COPIED", "topic", "reassign", "--status")
		_, _ = cmd.Process.Kill(), cmd.Wait() // the status is that of the signal
		c.await("follower.replication.throttled.replicas", "topic", "describe", topic)
		want := before
		if resume {
			want = to
			c.moldau("completed 1 move", append(move, "20MB")...)
		} else {
			c.moldau("canceled 1 move", "topic", "reassign", "--cancel")
		}
		wait.For(c.t, time.Minute, func() error {
			if got := c.partitions()[0].Replicas; !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
				return fmt.Errorf("replicas %v, want %v", got, want)
			}
			return nil
		})
		c.checkNoThrottles()
	}
}

func (c *cluster) shrink(throttle string) {
	cmd := c.command("broker", "decommission", "4", "5", "--throttle", throttle, "--disk-limit", "1")
	out, err := cmd.StdoutPipe()
	if cmd.Stderr = cmd.Stdout; err != nil || cmd.Start() != nil {
		c.t.Fatal("cannot start the command")
	}
	var text []string
	for lines := bufio.NewScanner(out); lines.Scan(); {
		var id int
		if n, _ := fmt.Sscanf(lines.Text(), "stop node %d now", &id); n == 1 {
			c.Stop(id)
		}
		text = append(text, lines.Text())
	}
	if err := cmd.Wait(); err != nil {
		c.t.Fatalf("decommission: %v\n%s", err, strings.Join(text, "\n"))
	}
	c.await("3 of 3 brokers in service", "cluster", "status")
}

func (c *cluster) drainDisk(throttle string) {
	out := c.moldau("is empty", "broker", "drain", "2", "--log-dir", c.Node(2).LogDirs[1], "--throttle", throttle)
	var dirs []admin.LogDir
	if err := json.Unmarshal([]byte(c.moldau("", "broker", "log-dirs", "2", "--format", "json")), &dirs); err != nil {
		c.t.Fatal(err)
	}
	for _, d := range dirs {
		if drained := d.Path == c.Node(2).LogDirs[1]; drained != (len(d.Replicas) == 0) || strings.Contains(out, "nothing to move") {
			c.t.Fatalf("%s has %d replicas after:\n%s", d.Path, len(d.Replicas), out)
		}
	}
}

// maintain takes a broker's leaderships away and back, and stops it.
func (c *cluster) maintain() {
	c.moldau("is in maintenance", "broker", "maintenance", "3")
	if _, led := c.count(3); led != 0 {
		c.t.Fatalf("broker 3 leads %d partitions during its maintenance", led)
	}
	c.moldau("normal service", "broker", "maintenance", "3", "--end")
	if _, led := c.count(3); led != 4 {
		c.t.Fatalf("broker 3 leads %d of 12 partitions after its maintenance", led)
	}
	c.moldau("node 3 is safe to stop", "cluster", "safe-to-stop", "3", "--wait", "1m")
	c.Stop(3)
	c.await("node 2 is not safe to stop", "cluster", "safe-to-stop", "2")
	c.await("the metadata quorum would have 0 of 1 voters", "cluster", "safe-to-stop", "1")
}

func (c *cluster) checkNoThrottles() {
	c.t.Helper()
	for _, args := range [][]string{{"topic", "describe", topic}, {"config", "describe", "broker", "1"}, {"config", "describe", "broker", "2"}} {
		wait.For(c.t, time.Minute, func() error {
			if out := c.moldau("", args...); strings.Contains(out, "throttled.r") || strings.Contains(out, "alter.log.dirs.io") || strings.Contains(out, "throttle.saved") {
				return fmt.Errorf("a throttle is left:\n%s", out)
			}
			return nil
		})
	}
}
