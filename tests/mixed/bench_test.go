package mixed

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// The benchmarks need an idle host:
//
//	HEAVY_TESTS=1 go test ./tests/mixed -run '^$' -bench . -benchtime 1x

// productionFlags are the flags of kafka-server-start.sh that affect the use of CPU and memory.
func productionFlags() []string {
	return []string{
		"-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
	}
}

// BenchmarkWriteDelay reports the slowest write during Kafka's own rolling restart, and during each planned step.
func BenchmarkWriteDelay(b *testing.B) {
	c := newCluster(b, layout{Kafka: kafkajvm.Server(b), Roles: []string{controller, broker, broker, broker}})
	c.StartKafka(1, 2, 3, 4)
	c.awaitBrokers(2, 3, 4)
	c.create("orders", []int32{2, 3, 4})
	eachBroker := func(replace func(id int32)) func() {
		return func() {
			for _, replicas := range [][]int32{{2, 3, 4}, {3, 4, 2}, {4, 2, 3}} {
				c.place(replicas...)
				replace(replicas[0])
				c.place(replicas...)
			}
		}
	}
	restart := func(id int32) {
		c.Stop(syscall.SIGTERM, c.Node(id))
		c.StartKafka(id)
	}
	convert := func(id int32) { c.ToMoldau(id, syscall.SIGTERM) }
	report := func(name string, step func()) {
		b.ReportMetric(float64(c.slowestWrite("orders", step).Milliseconds()), "ms/"+name)
	}
	report("kafka-restart", eachBroker(restart))
	report("to-moldau", eachBroker(convert))
	report("to-kafka", eachBroker(c.ToKafka))
	eachBroker(convert)()
	report("switch", func() { c.SwitchControllers(1) })
	report("finalize", func() { c.cli("finalized the switch", "cluster", "finalize") })
}

// slowestWrite writes one record at a time during a step, and returns the longest time to an acknowledgement.
func (c *cluster) slowestWrite(topic string, step func()) (slowest time.Duration) {
	client := c.newClient(kgo.ProducerLinger(0), kgo.DefaultProduceTopic(topic))
	defer client.Close()
	check(c.T, client.ProduceSync(c.context(), &kgo.Record{}).FirstErr())
	stepping, end := context.WithCancel(c.T.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer end()
	writer.Go(func() {
		for pace := time.Tick(5 * time.Millisecond); stepping.Err() == nil; <-pace {
			began := time.Now()
			err := client.ProduceSync(c.T.Context(), &kgo.Record{}).FirstErr()
			if err != nil {
				c.T.Error(err)
			}
			slowest = max(slowest, time.Since(began))
		}
	})
	step()
	return
}

// BenchmarkEqualShares reports the CPU time and memory of a Kafka broker and a Moldau broker. Each leads half of the
// partitions and follows the others, while clients write and read 10 MB/s in records of 1 kB.
func BenchmarkEqualShares(b *testing.B) {
	const warmUp, measured = 60, 60 // seconds
	c := newCluster(b, layout{Kafka: kafkajvm.Server(b), Roles: []string{controller, broker, broker},
		JVMFlags: productionFlags()})
	c.StartKafka(1, 2)
	c.Join(3)
	c.awaitBrokers(2, 3)
	topics := make([]string, 12)
	for i := range topics {
		topics[i] = fmt.Sprint("topic-", i)
		leader := int32(2 + i%2)
		c.create(topics[i], []int32{leader, 5 - leader}, "min.insync.replicas=2")
	}
	c.writeAndRead(topics, warmUp)
	products := map[string]*member{"kafka": c.Node(2), "moldau": c.Node(3)}
	before := map[string]time.Duration{}
	for name, m := range products {
		before[name] = cpuTime(m)
	}
	c.writeAndRead(topics, measured)
	for name, m := range products {
		b.ReportMetric((cpuTime(m) - before[name]).Seconds(), "cpu-s/"+name)
		b.ReportMetric(residentMiB(m), "MiB/"+name)
	}
}

// writeAndRead writes 10,000 records in each of some seconds, and returns when it has read them all.
func (c *cluster) writeAndRead(topics []string, seconds int) {
	const ticksPerSecond, recordsPerTick = 100, 100
	producer := c.newClient(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(5*time.Millisecond))
	defer producer.Close()
	ends := must(kadm.NewClient(producer).ListEndOffsets(c.context(), topics...))
	consumer := c.newClient(kgo.ConsumePartitions(ends.KOffsets()))
	defer consumer.Close()
	ctx, total := c.context(), seconds*ticksPerSecond*recordsPerTick
	var reader sync.WaitGroup
	reader.Go(func() {
		for read := 0; read < total && ctx.Err() == nil; {
			read += consumer.PollFetches(ctx).NumRecords()
		}
	})
	value := make([]byte, 1000)
	pace := time.Tick(time.Second / ticksPerSecond)
	for i := range total {
		if i%recordsPerTick == 0 {
			<-pace
		}
		producer.Produce(ctx, &kgo.Record{Topic: topics[i%len(topics)], Value: value}, nil)
	}
	reader.Wait()
	check(c.T, ctx.Err())
}

// procFields returns the fields of a file that Linux provides for a node's process.
func procFields(m *member, file string) []string {
	return strings.Fields(string(must(os.ReadFile(fmt.Sprintf("/proc/%d/%s", m.Process.Process.Pid, file)))))
}

func cpuTime(m *member) time.Duration {
	const userField, systemField, tick = 13, 14, 10 * time.Millisecond
	fields := procFields(m, "stat")
	return time.Duration(must(strconv.Atoi(fields[userField]))+must(strconv.Atoi(fields[systemField]))) * tick
}

func residentMiB(m *member) float64 {
	return float64(must(strconv.Atoi(procFields(m, "statm")[1]))*os.Getpagesize()) / (1 << 20)
}
