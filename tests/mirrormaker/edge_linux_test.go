package mirrormaker

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// uplink is a TCP proxy that counts the bytes toward its target and can be taken down.
type uplink struct {
	net.Listener
	sent atomic.Int64
	mu   sync.Mutex
	up   bool
	open []net.Conn
}

func startUplink(t *testing.T, target string) *uplink {
	u := &uplink{Listener: must(net.Listen("tcp", "127.0.0.1:0"))}
	t.Cleanup(func() { _ = u.Close(); u.set(false) })
	go func() {
		for near, err := u.Accept(); err == nil; near, err = u.Accept() {
			far, err := net.Dial("tcp", target)
			if err != nil {
				_ = near.Close()
				continue
			}
			u.mu.Lock()
			u.open = append(u.open, near, far)
			u.closeIfDown()
			u.mu.Unlock()
			go func() { _, _ = io.Copy(far, io.TeeReader(near, u)); _ = far.Close() }()
			go func() { _, _ = io.Copy(near, far); _ = near.Close() }()
		}
	}()
	return u
}

func (u *uplink) Write(p []byte) (int, error) { u.sent.Add(int64(len(p))); return len(p), nil }

func (u *uplink) set(up bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.up = up
	u.closeIfDown()
}

func (u *uplink) closeIfDown() {
	for ; !u.up && len(u.open) > 0; u.open = u.open[1:] {
		_ = u.open[0].Close()
	}
}

// pss returns the proportional set size of a process in bytes, or zero if it has exited.
func pss(pid int) int64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	if match := regexp.MustCompile(`\nPss: +(\d+) kB`).FindSubmatch(text); match != nil {
		return must(strconv.ParseInt(string(match[1]), 10, 64)) << 10
	}
	return 0
}

// The edge uses the settings of docs/how-to/forward-from-an-edge-site.md.
func TestEdgeSite(t *testing.T) {
	peer.Heavy(t)
	const bandwidth, memoryMax, partitions = 2_000_000, 64_000_000, 8
	lan, wan := ports.Address(t), ports.Address(t)
	link := startUplink(t, wan)
	node.Start(t, node.Options{Listens: true, Flags: nodeFlags("listeners=PLAINTEXT://"+lan+",WAN://"+wan+",CONTROLLER://"+ports.Address(t),
		"advertised.listeners=PLAINTEXT://"+lan+",WAN://"+link.Addr().String(), "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,WAN:PLAINTEXT,CONTROLLER:PLAINTEXT",
	)})
	central := connect(t, lan)

	binary := filepath.Join(t.TempDir(), "moldau") // with a file of their own, the two processes share no pages with other tests
	central.check(exec.Command("cp", node.Binary(t), binary).Run())
	limits := []string{"GOMAXPROCS=2", "GOMEMLIMIT=16MiB"}
	edgeNode := node.Start(t, node.Options{Env: limits, Wrap: []string{"sh", "-c", `shift; exec "$0" "$@"`, binary}})
	edge := connect(t, edgeNode.Kafka)
	edge.create("readings", partitions)
	file := settings(t, edge.address, link.Addr().String(), fmt.Sprint("B.moldau.bandwidth.bytes.per.second=", bandwidth), "A.consumer.fetch.max.bytes=262144",
		"moldau.commit.interval.ms=1000", "moldau.status.interval.ms=1000")
	var makerPID, peak atomic.Int64
	startEdgeMaker := func() *process {
		cmd := exec.Command(binary, "mirror", "maker", file)
		cmd.Env = append(os.Environ(), limits...)
		p := start(t, cmd)
		wait.Contains(t, waitTimeout, "ready mirrormaker=", p.output) // the limit applies after the startup's pages are unmapped
		makerPID.Store(int64(cmd.Process.Pid))
		return p
	}
	maker := startEdgeMaker()
	go func() {
		for ; t.Context().Err() == nil; time.Sleep(50 * time.Millisecond) { // the sampling interval
			peak.Store(max(peak.Load(), pss(edgeNode.PID)+pss(int(makerPID.Load()))))
		}
	}()

	random, all := rand.NewChaCha8([32]byte{}), make([][]*kgo.Record, partitions)
	write := func(rounds int) {
		for range rounds {
			var records []*kgo.Record
			for i := range 16 * partitions {
				r := &kgo.Record{Topic: "readings", Partition: int32(i % partitions), Value: make([]byte, 500)}
				must(random.Read(r.Value))
				records, all[r.Partition] = append(records, r), append(all[r.Partition], r)
			}
			edge.check(edge.client.ProduceSync(t.Context(), records...).FirstErr())
		}
	}
	awaitSent := func(bytes int64) {
		wait.For(t, waitTimeout, func() error {
			if sent := link.sent.Load(); sent < bytes {
				return fmt.Errorf("%d of %d bytes were sent", sent, bytes)
			}
			return nil
		})
	}
	maker.awaitMetric(`problems{flow="A->B"} [1-9]`) // the site starts without its link
	write(200)
	link.set(true)
	awaitSent(5_000_000)
	link.set(false)
	write(200)
	maker.awaitMetric(`lag_seconds{flow="A->B",topic="A.readings"} [1-9].*`)
	link.set(true)
	awaitSent(10_000_000)
	maker.kill()
	maker = startEdgeMaker()
	awaitSent(12_000_000)
	began, before := time.Now(), link.sent.Load()
	maker.awaitMetric(`lag_records{flow="A->B",topic="A.readings"} 0`)
	rate := float64(link.sent.Load()-before) / time.Since(began).Seconds()
	for p := range int32(partitions) {
		central.awaitRecords("A.readings", p, all[p])
	}
	t.Logf("peak PSS of both processes: %.1f MB; %.0f bytes per second at a limit of %d; %d bytes sent in all", float64(peak.Load())/1e6, rate, bandwidth, link.sent.Load())
	if peak.Load() > memoryMax || peak.Load() == 0 || rate > 1.05*bandwidth { // a busy host only lowers the rate
		t.Error("the site has exceeded its memory or its bandwidth")
	}
}
