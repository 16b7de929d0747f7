package world

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/simclock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/internal/simhook/tune"
	"github.com/moldau/moldau/linearizability/history"
)

// Ports of every node.
const (
	ClientPort     = 9092
	ControllerPort = 9093
)

// NodeConfig describes a node.
type NodeConfig struct {
	ID int32
	// LogDirs lists the log directories. Nil means a single directory, "data".
	LogDirs []string
	Settings
	// Roles is the node's role. If it is empty, the node is both a broker and a controller.
	Roles Roles
	// Own holds the properties that SetSettings does not replace, such as those that define cluster
	// membership.
	Own []config.Property
	// MasterKey, if not nil, returns the master key of a process that starts. It may return nil.
	MasterKey func() broker.MasterKey
	// Store returns the object store of a process. If it is nil, the node has none.
	Store func(n *Node, fence *simcore.Fence, clk clock.Clock) object.Store
	// Schemas is broker.Config.Schemas.
	Schemas func(schemaapi.Broker) schemaapi.Resolver
	// CapacityBytes is the size of the disk. Zero means 1 TiB.
	CapacityBytes int64
	// SyncLatency is the duration of a sync in the absence of faults.
	SyncLatency time.Duration
	// CreatesWait is simfs.Config.CreatesWait.
	CreatesWait bool
	// CopyOnWrite is simfs.Config.CopyOnWrite.
	CopyOnWrite bool
}

// Roles is a value of process.roles.
type Roles string

// The roles of a node that has only one role.
const (
	BrokerOnly     Roles = "broker"
	ControllerOnly Roles = "controller" // not visible to clients
)

// Node is a simulated host and its broker process. Create one with World.AddNode. All methods may
// be called concurrently from outside the node.
type Node struct {
	ID   int32
	Host string // "n1"
	Disk *simfs.Disk

	clock     *simclock.Machine
	clockLead atomic.Int64 // in ns; see ClockLeadMax
	world     *World
	streams   simcore.Streams
	dirs      []string

	mu      sync.Mutex
	cfg     NodeConfig
	started int      // number of processes so far
	current *process // the zero process before the first start
}

// AddNode adds a node without starting it.
func (w *World) AddNode(cfg NodeConfig) *Node {
	host := "n" + strconv.Itoa(int(cfg.ID))
	if len(cfg.LogDirs) == 0 {
		cfg.LogDirs = []string{"data"}
	}
	n := &Node{
		ID: cfg.ID, Host: host, world: w, streams: w.cfg.Streams.Sub(host), dirs: slices.Clone(cfg.LogDirs), cfg: cfg,
		clock: simclock.New(w.cfg.Timebase, w.Marks), current: &process{},
	}
	n.Disk = simfs.New(simfs.Config{
		Node: host, Timebase: w.cfg.Timebase, Streams: n.streams.Sub("disk"), Marks: w.Marks, Atlas: w.Atlas,
		Clock: n.clock.Boot(nil), CapacityBytes: cfg.CapacityBytes,
		SyncLatency: cfg.SyncLatency, CreatesWait: cfg.CreatesWait, CopyOnWrite: cfg.CopyOnWrite,
	})
	w.nodes = append(w.nodes, n)
	return n
}

// Address returns the address of the node's client listener.
func (n *Node) Address() string { return n.Host + ":" + strconv.Itoa(ClientPort) }

// Broker reports whether clients may use the node.
func (n *Node) Broker() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cfg.Roles != ControllerOnly
}

// LogDirs returns the node's log directories. The first holds the metadata.
func (n *Node) LogDirs() []string { return n.dirs }

// SetSettings replaces the settings. They take effect at the next start.
func (n *Node) SetSettings(set Settings) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cfg.Settings = set
}

// Properties returns the properties that the scenario has set for the next start. A tuned segment size
// appears as log.segment.bytes.
func (n *Node) Properties() []config.Property {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := slices.Concat(n.cfg.Own, n.cfg.Properties)
	if size := n.cfg.Tuning.SegmentBytesMax; size > 0 {
		all = append(all, config.Property{Name: "log.segment.bytes", Value: fmt.Sprint(size)})
	}
	return all
}

// settings returns the configuration for the next process.
func (n *Node) settings() (*config.Broker, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	own := []config.Property{
		{Name: "node.id", Value: strconv.Itoa(int(n.ID))},
		{Name: "log.dirs", Value: strings.Join(n.dirs, ",")},
	}
	if n.cfg.Roles != "" {
		own = append(own, config.Property{Name: "process.roles", Value: string(n.cfg.Roles)})
	}
	var listeners []string
	if n.cfg.Roles != ControllerOnly {
		listeners = append(listeners, fmt.Sprintf("PLAINTEXT://%s:%d", n.Host, ClientPort))
	}
	if n.cfg.Roles != BrokerOnly {
		listeners = append(listeners, fmt.Sprintf("CONTROLLER://%s:%d", n.Host, ControllerPort))
	}
	own = append(own, config.Property{Name: "listeners", Value: strings.Join(listeners, ",")})
	set, _, err := config.Load(slices.Concat(own, n.cfg.Own, n.cfg.Properties))
	return set, err
}

// process is one incarnation of a node. It drops its reference to the broker when it ends.
type process struct {
	number  int
	name    string // "n1/3" for the third process of n1
	fence   *simcore.Fence
	stop    context.CancelFunc
	ready   <-chan struct{} // closed once the process is ready
	ended   chan struct{}   // closed when the process has ended
	dirLost chan struct{}   // closed when the process has lost a log directory
	joins   joins
	static  config.Map
	tuning  tune.Params

	mu     sync.Mutex
	err    error          // the error with which it exited
	clean  bool           // it exited without an error
	lost   bool           // dirLost is closed
	broker *broker.Broker // nil once the process has ended
}

// exists is false for the zero process, whose channels and fence are nil.
func (p *process) exists() bool { return p.number > 0 }

func (p *process) alive() bool { return p.exists() && p.fence.Alive() }

// outcome returns the result of the broker's Run method, if it has returned.
func (p *process) outcome() (clean bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.clean, p.err
}

// metadata returns the process's metadata image, or nil once the process has ended.
func (p *process) metadata() *metaimage.Image {
	b := p.running()
	if b == nil {
		return nil
	}
	return b.Image()
}

func (p *process) running() *broker.Broker {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.broker
}

// forget drops the reference to the broker.
func (p *process) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.broker = nil
}

// lose records that the process has lost a log directory.
func (p *process) lose() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.lost {
		p.lost = true
		close(p.dirLost)
	}
}

// Start starts a process on the node. It fails if a process is running or the settings are invalid.
// Use Ready and Ended to follow the process.
func (n *Node) Start() error {
	set, err := n.settings()
	if err != nil {
		return fmt.Errorf("settings of %s: %w", n.Host, err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.current.alive() {
		return fmt.Errorf("%s is already running", n.Host)
	}
	n.started++
	p := &process{number: n.started, name: n.Host + "/" + strconv.Itoa(n.started), fence: simcore.NewFence(n.world.Marks), ended: make(chan struct{}), dirLost: make(chan struct{})}
	p.fence.OnCrash(func(how simcore.Ending) { // the trace has the end before the network closes any connection
		n.world.Trace(n.Host, fmt.Sprintf("end of process %d: %s", p.number, how))
	})
	clk := n.clock.Boot(p.fence)
	tuning := n.cfg.Tuning
	tuning.Out = n.world.cfg.Out
	if observe := n.world.cfg.Observe; observe != nil {
		tuning.Probe = observe(n, p.number, p.fence.Alive)
	}
	n.watchDisk()
	var store object.Store
	if n.cfg.Store != nil {
		store = n.cfg.Store(n, p.fence, clk)
	}
	var master broker.MasterKey
	if n.cfg.MasterKey != nil {
		master = n.cfg.MasterKey()
	}
	b, err := broker.New(broker.Config{
		MasterKey: master, Store: store, Security: &broker.Security{TokenWithGroups: readToken}, Schemas: n.cfg.Schemas,
		Settings: set, FS: n.Disk.Mount(p.fence), Network: network{n.world.Fabric.Join(n.Host, p.fence), n, p}, Clock: clk,
		Entropy: simclock.NewEntropy(p.fence, n.streams.Stream("entropy/"+strconv.Itoa(p.number))),
		Events:  sink{n, p}, Shards: max(n.cfg.Shards, 1), Tuning: tuning,
	})
	if err != nil {
		return fmt.Errorf("broker of %s: %w", n.Host, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	p.stop, p.ready, p.broker = cancel, b.Ready(), b
	p.static, p.tuning = set.Static, n.cfg.Tuning
	n.current = p
	p.fence.OnCrash(func(how simcore.Ending) { n.crashed(p, b, how) })
	n.world.Trace(n.Host, fmt.Sprintf("start of process %d", p.number))
	if p.number > 1 {
		n.world.Event(history.Event{Kind: history.EventRestart, Node: n.ID})
	}
	go n.run(ctx, p, b)
	return nil
}

// run is the main function of the process. A crash may terminate its goroutine inside Run.
func (n *Node) run(ctx context.Context, p *process, b *broker.Broker) {
	label(p.name)
	err := b.Run(ctx)
	p.mu.Lock()
	p.err, p.clean = err, err == nil
	p.mu.Unlock()
	text := "stopped cleanly"
	if err != nil {
		text = "ended: " + err.Error()
	}
	n.world.Trace(n.Host, fmt.Sprintf("process %d %s", p.number, text))
	p.fence.Crash(simcore.Exit)
}

// crashed is called when a process ends for any reason. The caller may hold any of the broker's
// locks, so crashed only sends notifications.
func (n *Node) crashed(p *process, b *broker.Broker, how simcore.Ending) {
	clean, _ := p.outcome()
	switch {
	case how == simcore.PowerLoss:
		n.world.Event(history.Event{Kind: history.EventPowerLoss, Node: n.ID})
	case !clean:
		n.world.Event(history.Event{Kind: history.EventCrash, Node: n.ID})
	}
	p.forget()
	go func() {
		b.Abandon()
		p.stop()
	}()
	close(p.ended)
	n.world.scheduleLeakCheck(n.ID, p.name)
}

// process returns the latest process, or the zero process before the first start.
func (n *Node) process() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.current
}

// Fence returns the fence of the latest process, or nil before the first start. Callers arm traps
// on it, and its Crash method kills the node.
func (n *Node) Fence() *simcore.Fence { return n.process().fence }

// Running reports whether a process exists, even if it is paused or not ready.
func (n *Node) Running() bool { return n.process().alive() }

// Ready returns a channel that is closed once the latest process is ready.
func (n *Node) Ready() <-chan struct{} { return n.process().ready }

// Image returns the current metadata of the latest process, or nil if that process is not ready.
func (n *Node) Image() *metaimage.Image {
	p := n.process()
	select {
	case <-p.ready:
		return p.metadata()
	default:
		return nil
	}
}

// Metadata is like Image, but also returns the image of a process that is not ready yet.
func (n *Node) Metadata() *metaimage.Image {
	if p := n.process(); p.exists() {
		return p.metadata()
	}
	return nil
}

// CrossRackBytes returns the bytes of records that the running process has sent to other racks, by their path.
func (n *Node) CrossRackBytes() (network, store uint64) {
	b := n.process().running()
	if b == nil {
		return 0, 0
	}
	sent := b.Usage().Broker.CrossRack
	return sent.Network, sent.Store
}

// Ended returns a channel that is closed when the latest process has ended for any reason.
func (n *Node) Ended() <-chan struct{} { return n.process().ended }

// Lacking returns a channel that is closed when the latest process has lost a log directory or
// found a damaged log. The affected partitions are unavailable on this node until it restarts.
func (n *Node) Lacking() <-chan struct{} { return n.process().dirLost }

// Kill ends the process as SIGKILL does. It reports whether a process was running.
func (n *Node) Kill() bool { return n.Fence().Crash(simcore.Kill) }

// PowerLoss ends the process and discards some or all of its unsynced data.
func (n *Node) PowerLoss() bool { return n.Fence().Crash(simcore.PowerLoss) }

// Pause blocks the process at its next use of a simulated interface, until Resume.
func (n *Node) Pause() bool {
	if !n.Fence().Pause() {
		return false
	}
	n.world.Trace(n.Host, "paused")
	n.world.Event(history.Event{Kind: history.EventPause, Node: n.ID})
	return true
}

// Resume ends a pause.
func (n *Node) Resume() bool {
	if !n.Fence().Resume() {
		return false
	}
	n.world.Trace(n.Host, "resumed")
	n.world.Event(history.Event{Kind: history.EventResume, Node: n.ID})
	return true
}

// SetClock changes the error of the node's clock, and reports the error before and after the change
// to the checkers.
func (n *Node) SetClock(change func(*simclock.Machine)) {
	n.reportClock()
	change(n.clock)
	n.reportClock()
	ppm, resolution := n.clock.Rate()
	n.world.Trace(n.Host, fmt.Sprintf("clock drift-ppm=%d resolution-ns=%d", ppm, resolution))
}

// ClockLeadMax returns the most by which the node's wall clock has been ahead of the true time.
func (n *Node) ClockLeadMax() time.Duration {
	return max(time.Duration(n.clockLead.Load()), n.clock.Error())
}

func (n *Node) reportClock() {
	n.clockLead.Store(int64(n.ClockLeadMax()))
	n.world.Event(history.Event{Kind: history.EventClock, Node: n.ID, SkewMs: n.clock.Error().Milliseconds()})
}

var errEnded = errors.New("the process was killed before it stopped")

// Stop stops the process gracefully, as SIGTERM does, and waits for at most limit. It returns the
// error with which the process exited.
func (n *Node) Stop(limit time.Duration) error {
	p := n.process()
	if !p.exists() {
		return nil
	}
	n.world.Trace(n.Host, "stop requested")
	p.stop()
	if !n.world.Await(p.ended, limit) {
		return fmt.Errorf("%s did not stop within %v", n.Host, limit)
	}
	if clean, err := p.outcome(); !clean {
		return cmp.Or(err, errEnded)
	}
	return nil
}

// Failure returns the error with which the latest process has exited, or nil.
func (n *Node) Failure() error {
	p := n.process()
	if !p.exists() {
		return nil
	}
	_, err := p.outcome()
	return err
}

// Await waits until ch is closed. It returns false if limit passes first.
func (w *World) Await(ch <-chan struct{}, limit time.Duration) bool {
	late := make(chan struct{})
	alarm := w.cfg.Timebase.AfterFunc(limit, func() { close(late) })
	defer alarm.Stop()
	select {
	case <-ch:
		return true
	case <-late:
		return false
	}
}

// Sleep waits for d. It returns false if stop is closed first.
func (w *World) Sleep(d time.Duration, stop <-chan struct{}) bool { return !w.Await(stop, d) }
