package robustness

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/hostile"
)

const (
	idleConns = 10_000
	// idleBytesMax is the memory limit per idle connection.
	idleBytesMax = 16 << 10
	// pipelined is the number of produce requests sent before the first response is read.
	pipelined = 64
)

// canOpenFiles reports whether this process and its children may open n files.
func canOpenFiles(t *testing.T, n uint64) bool {
	t.Helper()
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	return limit.Max >= n
}

// Ten thousand idle connections use little memory each, and other clients are still served.
func TestIdleConnections(t *testing.T) {
	if !canOpenFiles(t, 2*idleConns) {
		peer.Skip(t, "open files", fmt.Sprintf("the open file limit is below %d", 2*idleConns))
	}
	n := node.Start(t, node.Options{})
	w := mustDial(t, n.Kafka)
	w.createTopic(t, "good", 1)
	before := procStatus(t, n.PID, "VmRSS")
	open := make([]net.Conn, 0, idleConns)
	defer func() {
		for _, c := range open {
			_ = c.Close() // the test is over
		}
	}()
	for range idleConns {
		c, err := net.DialTimeout("tcp", n.Kafka, waitTimeout)
		if err != nil {
			t.Fatal(err)
		}
		open = append(open, c)
	}
	// A response on the last connection shows that all connections were accepted.
	last := &wire{conn: open[idleConns-1]}
	last.mustRoundTrip(t, kmsg.NewPtrApiVersionsRequest())
	good := &goodProducer{w: w}
	good.run(t, "good", 100)
	each := (procStatus(t, n.PID, "VmRSS") - before) / idleConns
	t.Logf("%d bytes for each of %d idle connections", each, idleConns)
	if each > idleBytesMax {
		t.Errorf("an idle connection takes %d bytes, at most %d are allowed", each, idleBytesMax)
	}
}

// When connections exhaust the file descriptors, the node logs a warning and reserves enough
// descriptors for its log files. It keeps serving existing connections, and accepts new ones when
// descriptors are free.
func TestOutOfFiles(t *testing.T) {
	const limit = 256
	n := node.Start(t, node.Options{Wrap: []string{"sh", "-c", fmt.Sprintf(`ulimit -n %d; exec "$0" "$@"`, limit)}})
	w := mustDial(t, n.Kafka)
	w.createTopic(t, "good", 1)
	good := &goodProducer{w: w}
	var open []net.Conn
	for range limit {
		open = append(open, mustDial(t, n.Kafka).conn)
	}
	for deadline := time.Now().Add(waitTimeout); !strings.Contains(n.Log(), "accept-blocked"); {
		if time.Now().After(deadline) {
			t.Fatal("the log does not report the exhausted file descriptors")
		}
		good.run(t, "good", 10)
	}
	if !strings.Contains(n.Log(), "ulimit -n") {
		t.Error("the log has no hint")
	}
	good.run(t, "good", 10)
	for _, c := range open {
		_ = c.Close() // frees the descriptors
	}
	mustDial(t, n.Kafka).mustRoundTrip(t, kmsg.NewPtrApiVersionsRequest())
}

// Sixty-four pipelined produce requests get their responses in order.
func TestPipelinedProduces(t *testing.T) {
	n := node.Start(t, node.Options{})
	w := mustDial(t, n.Kafka)
	w.createTopic(t, "t", 4)
	var all []byte
	for i := range int32(pipelined) {
		all = append(all, w.frame(produceOf("t", i%4, 1, -1, oneBatch(fmt.Sprint(i))))...)
	}
	first := w.next - pipelined + 1
	if _, err := w.conn.Write(all); err != nil {
		t.Fatal(err)
	}
	for i := range int32(pipelined) {
		id, b, err := w.receive()
		if err != nil || id != first+i {
			t.Fatalf("response %d has id %d, want %d; %v", i, id, first+i, err)
		}
		resp, err := decodeResponse(produceOf("t", 0, 1, -1, nil), b)
		if err != nil {
			t.Fatal(err)
		}
		p := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		if p.ErrorCode != 0 || p.Partition != i%4 || p.BaseOffset != int64(i/4) {
			t.Errorf("response %d: partition %d, offset %d, error %d", i, p.Partition, p.BaseOffset, p.ErrorCode)
		}
	}
}

// Like Kafka, the node closes the connection when it rejects a batch with acks=0. A valid batch
// leaves the connection open.
func TestAcksZeroErrorClosesConnection(t *testing.T) {
	n := node.Start(t, node.Options{})
	mustDial(t, n.Kafka).createTopic(t, "t", 1)
	w := mustDial(t, n.Kafka)
	if err := w.send(produceOf("t", 0, 1, 0, oneBatch("good"))); err != nil {
		t.Fatal(err)
	}
	w.mustRoundTrip(t, kmsg.NewPtrApiVersionsRequest())
	bad := oneBatch("bad")
	bad[len(bad)-1] ^= 1 // corrupt the checksum
	if err := w.send(produceOf("t", 0, 1, 0, bad)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.receive(); !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("after a rejected batch: %v, want a closed connection", err)
	}
}

// fetchAll returns a request that fetches up to a gigabyte from one partition.
func fetchAll(id [16]byte) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxBytes, req.SessionEpoch = 13, 1<<30, -1
	topic := kmsg.NewFetchRequestTopic()
	topic.TopicID = id
	p := kmsg.NewFetchRequestTopicPartition()
	p.PartitionMaxBytes = 1 << 30
	topic.Partitions = append(topic.Partitions, p)
	req.Topics = append(req.Topics, topic)
	return req
}

// Consumers that request a lot and read nothing, or that disconnect during a response, do not
// retain memory or goroutines.
func TestConsumersThatDoNotRead(t *testing.T) {
	const consumers, batches = 100, 32
	n := node.Start(t, node.Options{})
	w := mustDial(t, n.Kafka)
	id := w.createTopic(t, "t", 1)
	for range batches {
		if code, _, err := w.produce("t", 0, oneBatch(strings.Repeat("x", 1<<20-100))); code != 0 || err != nil {
			t.Fatalf("error %d, %v", code, err)
		}
	}
	goroutinesBefore, before := int(metric(t, n, "go_goroutines")), procStatus(t, n.PID, "VmRSS")
	for i := range consumers {
		c := mustDial(t, n.Kafka)
		for range 4 {
			if err := c.send(fetchAll(id)); err != nil {
				t.Fatal(err)
			}
		}
		if i%2 == 0 { // disconnect during the response
			if _, err := io.ReadFull(c.conn, make([]byte, 100_000)); err != nil {
				t.Fatal(err)
			}
			_ = c.conn.Close()
		} else {
			defer c.conn.Close()
			if _, err := io.ReadFull(c.conn, make([]byte, 1)); err != nil { // wait until the response has started
				t.Fatal(err)
			}
		}
	}
	grown := procStatus(t, n.PID, "VmHWM") - before
	t.Logf("the node grew by %d MB", grown>>20)
	if grown > consumers<<19 {
		t.Errorf("the node grew by %d MB for consumers that do not read %d MB each", grown>>20, batches)
	}
	waitGoroutines(t, n, goroutinesBefore+consumers/2)
	if code, _, err := w.produce("t", 0, oneBatch("after")); code != 0 || err != nil {
		t.Errorf("afterwards: error %d, %v", code, err)
	}
}

// Garbage on any listener closes that connection and does not affect other clients.
func TestGarbageOnEveryListener(t *testing.T) {
	n := node.Start(t, node.Options{})
	rng := rand.New(rand.NewPCG(3, 3))
	for _, addr := range []string{n.Kafka, n.Controller, n.HTTP} {
		for range 200 {
			c, err := net.DialTimeout("tcp", addr, waitTimeout)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = c.Write(hostile.GarbageFrame(rng)) // the node may have closed the connection
			_ = c.Close()
		}
	}
	for _, path := range []string{"/" + strings.Repeat("x", 1<<20), "/%zz", "/metrics?" + strings.Repeat("a=b&", 1<<16), "/debug/pprof/../../etc/passwd"} {
		if resp, err := http.Get("http://" + n.HTTP + path); err == nil {
			_ = resp.Body.Close()
			if resp.StatusCode < 400 && !strings.HasPrefix(path, "/metrics") {
				t.Errorf("%.40s: %s", path, resp.Status)
			}
		}
	}
	if got := httpGet(t, "http://"+n.HTTP+"/readyz"); got != "ok\n" {
		t.Errorf("/readyz: %q", got)
	}
	w := mustDial(t, n.Kafka)
	w.createTopic(t, "t", 1)
	if code, _, err := w.produce("t", 0, oneBatch("after")); code != 0 || err != nil {
		t.Errorf("afterwards: error %d, %v", code, err)
	}
}

// smallDisk mounts a file system of the given size. It skips the test if mounting is not permitted.
func smallDisk(t *testing.T, bytes int) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size="+strconv.Itoa(bytes), "moldau-test", dir).CombinedOutput(); err != nil {
		peer.Skip(t, "mount", fmt.Sprintf("a small file system cannot be mounted: %v: %s", err, out))
	}
	t.Cleanup(func() {
		if out, err := exec.Command("umount", "-l", dir).CombinedOutput(); err != nil {
			t.Errorf("unmount %s: %v: %s", dir, err, out)
		}
	})
	return dir
}

// On a real full disk, the node returns KAFKA_STORAGE_ERROR, stays online, and resumes when space
// is available. No acknowledged record is lost.
func TestFullDisk(t *testing.T) {
	const storageError = 56
	dir := smallDisk(t, 24<<20)
	hog := filepath.Join(dir, "hog")
	if err := os.WriteFile(hog, make([]byte, 8<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	o := node.Options{Data: filepath.Join(dir, "data"), Flags: []string{"--set", "log.segment.bytes=1048576"}}
	n := node.Start(t, o)
	w := mustDial(t, n.Kafka)
	id := w.createTopic(t, "t", 1)
	var acked []string
	produce := func() int16 {
		t.Helper()
		value := fmt.Sprint(len(acked), strings.Repeat("x", 100_000))
		code, base, err := w.produce("t", 0, oneBatch(value))
		switch {
		case err != nil:
			t.Fatal(err)
		case code == 0 && base != int64(len(acked)):
			t.Fatalf("record %d has offset %d", len(acked), base)
		case code == 0:
			acked = append(acked, value)
		}
		return code
	}
	rejected := 0
	for i := 0; i < 400 && rejected < 10; i++ {
		switch code := produce(); code {
		case 0:
		case storageError:
			rejected++
		default:
			t.Fatalf("error %d on a full disk", code)
		}
	}
	if rejected < 10 || len(acked) == 0 {
		t.Fatalf("%d acknowledged, %d rejected", len(acked), rejected)
	}
	for _, path := range []string{"/healthz", "/readyz"} {
		if got := httpGet(t, "http://"+n.HTTP+path); !strings.HasPrefix(got, "ok\n") {
			t.Errorf("%s: %q", path, got)
		}
	}
	if err := os.Remove(hog); err != nil {
		t.Fatal(err)
	}
	wait.True(t, waitTimeout, "a successful produce after space was freed", func() bool { return produce() == 0 })
	compare(t, w, id, acked)
	if err := n.Stop(); err != nil {
		t.Errorf("stop: %v", err)
	}
	n = node.Start(t, o)
	compare(t, mustDial(t, n.Kafka), id, acked)
}

// compare checks that partition 0 contains exactly the given values.
func compare(t *testing.T, w *wire, id [16]byte, want []string) {
	t.Helper()
	codecs := batch.NewCodecs(batch.Limits{})
	next := 0
	for next < len(want) {
		req := fetchAll(id)
		req.Topics[0].Partitions[0].FetchOffset = int64(next)
		p := w.mustRoundTrip(t, req).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		if p.ErrorCode != 0 || len(p.RecordBatches) == 0 {
			t.Fatalf("fetch from %d: error %d, %d bytes", next, p.ErrorCode, len(p.RecordBatches))
		}
		for raw := p.RecordBatches; len(raw) > 0; {
			h, b, rest, err := batch.Next(raw)
			if err != nil {
				break // the last batch is truncated
			}
			body, err := codecs.Body(h, b)
			if err != nil {
				t.Fatal(err)
			}
			for it := batch.Records(h, body); ; next++ {
				r, ok, err := it.Next()
				if err != nil {
					t.Fatal(err)
				}
				if !ok {
					break
				}
				if next >= len(want) || string(r.Value) != want[next] || r.Offset != int64(next) {
					t.Fatalf("record %d at offset %d is %.20q", next, r.Offset, r.Value)
				}
			}
			raw = rest
		}
	}
}
