package uplink

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"

	"github.com/moldau/moldau/broker/cluster/quorum"
	"github.com/moldau/moldau/broker/cluster/quorum/quorumtest"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metaimage/published"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	controllerAddr = "127.0.0.1:9093"
	logDir         = "data"
)

// cluster is one controller with a listener. Its brokers are uplinks.
type cluster struct {
	t       testing.TB
	clock   clock.Clock
	net     *memnet.Network
	fsys    *memfs.FS
	id      string
	dir     kafka.UUID
	entropy clock.Entropy
	q       *quorum.Quorum
	holder  *published.Holder
	server  *quorumtest.Server
	change  func(*quorum.Config)
}

func newCluster(t testing.TB, change func(*quorum.Config)) *cluster {
	c := &cluster{t: t, clock: sysclock.New(), fsys: memfs.New(), entropy: manual.NewEntropy(5), change: change}
	c.net = memnet.New(c.clock)
	c.id, c.dir = kafka.NewUUID(c.entropy).String(), kafka.NewUUID(c.entropy)
	st, err := raftmeta.Bootstrap(c.storeConfig(), raftmeta.Peer{Node: 1, Directory: c.dir})
	if err == nil {
		err = st.Close()
	}
	ln, err2 := c.net.Listen(controllerAddr)
	if err = errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	c.start()
	c.server = quorumtest.Serve(ln, c.id, c.q)
	t.Cleanup(func() {
		if err := c.q.Kill(); err != nil {
			t.Error(err)
		}
		c.server.Close()
	})
	return c
}

func (c *cluster) storeConfig() raftmeta.StoreConfig {
	if err := c.fsys.MkdirAll(logDir); err != nil {
		c.t.Fatal(err)
	}
	return raftmeta.StoreConfig{FS: c.fsys, Clock: c.clock, LogDir: logDir, OnFailure: func(err error) { c.t.Error(err) }}
}

// start starts the controller from the file system's current state.
func (c *cluster) start() {
	st, err := raftmeta.OpenStore(c.storeConfig())
	if err != nil {
		c.t.Fatal(err)
	}
	c.holder = published.New(metaimage.New(c.id))
	cfg := quorum.Config{
		Clock: c.clock, Network: c.net, Events: event.Discard{}, Holder: c.holder, Store: st,
		Machine: quorumtest.MachineConfig(1, c.id, c.entropy), Directory: c.dir, Incarnation: kafka.NewUUID(c.entropy),
		Endpoints:     []quorum.Endpoint{{Name: "CONTROLLER", Host: "127.0.0.1", Port: 9093}},
		SnapshotBytes: 1 << 20, StallLimit: time.Second, OnFailure: func(err error) { c.t.Error(err) },
	}
	if c.change != nil {
		c.change(&cfg)
	}
	if c.q, err = quorum.New(cfg); err != nil {
		c.t.Fatal(err)
	}
}

// restart kills the controller and starts it again.
func (c *cluster) restart() {
	if err := c.q.Kill(); err != nil {
		c.t.Fatal(err)
	}
	c.start()
	c.server.Replace(c.q)
}

// broker starts an uplink with its own image, as in a separate process.
func (c *cluster) broker(node int32, change func(*Config)) *Uplink {
	cfg := Config{
		Clock: c.clock, Network: c.net, Events: event.Discard{}, Holder: published.New(metaimage.New(c.id)),
		Controllers: at("127.0.0.1:1", controllerAddr), NodeID: node, ClusterID: c.id,
		Incarnation: kafka.NewUUID(c.entropy), MetadataDirectory: kafka.NewUUID(c.entropy),
		Directories:       []kafka.UUID{kafka.NewUUID(c.entropy)},
		Listeners:         []Listener{{Name: "PLAINTEXT", Host: "127.0.0.1", Port: uint16(9092 + node)}},
		HeartbeatInterval: 20 * time.Millisecond, OnFailure: func(err error) { c.t.Error(err) },
	}
	cfg.Features = quorumtest.MachineConfig(1, c.id, c.entropy).Supported
	if change != nil {
		change(&cfg)
	}
	u, err := New(cfg)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(u.Close)
	u.Register()
	return u
}

// at returns controllers of which only the addresses are known.
func at(addresses ...string) func() []Controller {
	var list []Controller
	for _, a := range addresses {
		list = append(list, Controller{UnknownNode, []string{a}})
	}
	return func() []Controller { return list }
}

func (c *cluster) ready(u *Uplink) {
	u.SetReady()
	if err := u.WaitUnfenced(nil); err != nil {
		c.t.Fatal(err)
	}
}

// await waits until the uplink's image satisfies a condition.
func (c *cluster) await(u *Uplink, holds func(*metaimage.Image) bool) {
	sub := u.cfg.Holder.Subscribe()
	defer sub.Close()
	for !holds(u.cfg.Holder.Load()) {
		<-sub.Wake()
	}
}

func create(c *cluster, u *Uplink, name string) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.SetVersion(7)
	rt := kmsg.NewCreateTopicsRequestTopic()
	rt.Topic, rt.NumPartitions, rt.ReplicationFactor = name, 2, 1
	req.Topics = append(req.Topics, rt)
	resp, err := u.Forward(req, 5*time.Second)
	if err != nil {
		c.t.Fatal(err)
	}
	if code := resp.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode; code != 0 {
		c.t.Fatalf("create %s: %s", name, kafka.ErrorCode(code))
	}
}

func TestBrokerLife(t *testing.T) {
	c := newCluster(t, nil)
	u := c.broker(2, nil)
	if err := u.WaitRegistered(nil); err != nil {
		t.Fatal(err)
	}
	if !u.Fenced() || u.BrokerEpoch() < 0 {
		t.Fatalf("fenced %v epoch %d", u.Fenced(), u.BrokerEpoch())
	}
	c.ready(u)
	create(c, u, "a")
	c.await(u, func(img *metaimage.Image) bool { return img.TopicByName("a") != nil })
	if got, want := u.cfg.Holder.Load().TopicByName("a").ID, c.holder.Load().TopicByName("a").ID; got != want {
		t.Fatalf("topic id %s, want %s", got, want)
	}
	if err := u.ControlledShutdown(nil); err != nil {
		t.Fatal(err)
	}
	if b := c.holder.Load().Broker(2); b == nil || b.Available() {
		t.Fatalf("after its shutdown broker 2 is %+v", b)
	}
}

// TestElected checks that heartbeats are sent immediately when another controller may have become
// active.
func TestElected(t *testing.T) {
	c := newCluster(t, nil)
	elected, beats := make(chan struct{}), make(chan struct{}, 1)
	u := c.broker(2, func(cfg *Config) {
		cfg.HeartbeatInterval, cfg.Elected = time.Hour, elected
		cfg.AppliedOffset = func() int64 { // called for each heartbeat
			select {
			case beats <- struct{}{}:
			default:
			}
			return -1
		}
	})
	if err := u.WaitRegistered(nil); err != nil {
		t.Fatal(err)
	}
	for range 20 { // more than a registration causes
		elected <- struct{}{}
		<-beats
	}
}

// TestRegistrationCarriesProof checks that the recovery results reach the controller.
func TestRegistrationCarriesProof(t *testing.T) {
	c := newCluster(t, nil)
	asked := make(chan struct{}, 16)
	u := c.broker(2, func(cfg *Config) {
		cfg.Proof = func() metarecord.Proof {
			asked <- struct{}{}
			return metarecord.Proof{}
		}
	})
	if err := u.WaitRegistered(nil); err != nil {
		t.Fatal(err)
	}
	<-asked
}

// TestProducerIDs checks that no block is issued twice across restarts of the broker and the
// controller.
func TestProducerIDs(t *testing.T) {
	c := newCluster(t, nil)
	var mu sync.Mutex
	given := map[int64]bool{}
	take := func(u *Uplink, n int) {
		var wg sync.WaitGroup
		for range 4 {
			wg.Add(1)
			go func() {
				defer wg.Done()
				for range n {
					id, err := u.NextProducerID(time.Minute, nil)
					if err != nil {
						t.Error(err)
						return
					}
					mu.Lock()
					if given[id] {
						t.Errorf("producer id %d was given twice", id)
					}
					given[id] = true
					mu.Unlock()
				}
			}()
		}
		wg.Wait()
	}
	u := c.broker(2, nil)
	take(u, 700) // several blocks
	u.Close()
	u = c.broker(2, nil)
	take(u, 10)
	c.restart()
	take(u, 700)
	u.Close()
	if _, err := u.NextProducerID(time.Minute, nil); !errors.Is(err, ErrClosed) && err != nil {
		t.Fatal(err)
	}
}

// retries records the reasons for retries.
type retries struct {
	mu      sync.Mutex
	reasons []string
}

func (r *retries) Emit(e event.Event) {
	if e, ok := e.(Retrying); ok {
		r.mu.Lock()
		r.reasons = append(r.reasons, e.Reason)
		r.mu.Unlock()
	}
}

// TestReachedIsBetterThanNamed checks that the active controller is contacted at the address that
// worked, whatever address it advertises. Otherwise no new connection would succeed while the
// metadata changes continuously.
func TestReachedIsBetterThanNamed(t *testing.T) {
	c := newCluster(t, func(cfg *quorum.Config) {
		cfg.Endpoints = []quorum.Endpoint{{Name: "CONTROLLER", Host: "nowhere", Port: 1}}
	})
	seen := &retries{}
	u := c.broker(2, func(cfg *Config) { cfg.Controllers, cfg.Events = at(controllerAddr), seen })
	c.ready(u)
	for i := range 5 {
		name := fmt.Sprint("t", i)
		create(c, u, name)
		c.await(u, func(img *metaimage.Image) bool { return img.TopicByName(name) != nil })
	}
	if _, err := u.NextProducerID(time.Minute, nil); err != nil {
		t.Fatal(err)
	}
	seen.mu.Lock()
	defer seen.mu.Unlock()
	for _, reason := range seen.reasons {
		if strings.Contains(reason, "nowhere") {
			t.Errorf("tried again: %s", reason)
		}
	}
}

// TestControllerRestart checks that the broker reconnects, keeps its registration and misses no
// records.
func TestControllerRestart(t *testing.T) {
	c := newCluster(t, nil)
	u := c.broker(2, nil)
	c.ready(u)
	epoch := u.BrokerEpoch()
	for i := range 4 {
		create(c, u, fmt.Sprintf("t%d", i))
		c.restart()
	}
	create(c, u, "last")
	c.await(u, func(img *metaimage.Image) bool { return img.TopicByName("last") != nil })
	if n := u.cfg.Holder.Load().NumTopics(); n != 5 {
		t.Fatalf("%d topics", n)
	}
	if u.BrokerEpoch() != epoch {
		t.Fatalf("broker epoch %d, was %d", u.BrokerEpoch(), epoch)
	}
}

// TestSnapshotCatchUp checks that a broker fetches the checkpoint if its image is older than the
// records in the controller's memory.
func TestSnapshotCatchUp(t *testing.T) {
	c := newCluster(t, func(cfg *quorum.Config) { cfg.SnapshotBytes = 1 })
	u := c.broker(2, nil)
	c.ready(u)
	for i := range 20 {
		create(c, u, fmt.Sprintf("t%d", i))
	}
	// A clean stop writes the whole log to a checkpoint, so none of it is in memory after the
	// restart.
	if err := c.q.Stop(); err != nil {
		t.Fatal(err)
	}
	c.start()
	c.server.Replace(c.q)
	late := c.broker(3, nil)
	c.await(late, func(img *metaimage.Image) bool { return img.NumTopics() == 20 })
	for name, topic := range late.cfg.Holder.Load().Topics() {
		if want := c.holder.Load().TopicByName(name); want.ID != topic.ID {
			t.Fatalf("%s: %s, want %s", name, topic.ID, want.ID)
		}
	}
}

// TestForeignCluster checks that a broker stops with an error if its configured controllers belong
// to another cluster, even if its metadata names controllers of its own cluster.
func TestForeignCluster(t *testing.T) {
	c := newCluster(t, nil)
	const other = "127.0.0.1:9193"
	ln, err := c.net.Listen(other)
	if err != nil {
		t.Fatal(err)
	}
	foreign := quorumtest.Serve(ln, "another", untouched{t})
	defer foreign.Close()
	failed := make(chan error, 1)
	u := c.broker(2, func(cfg *Config) {
		cfg.Named = []string{other}
		cfg.OnFailure = func(err error) { failed <- err }
	})
	if err := <-failed; !strings.Contains(err.Error(), other) || !strings.Contains(err.Error(), c.id) {
		t.Errorf("it ends with %q", err)
	}
	u.Close()
}

// TestOldAddressOfAController covers a controller whose configuration has an address that another
// cluster now uses. It continues if its metadata leads it to its own cluster, and stops otherwise.
func TestOldAddressOfAController(t *testing.T) {
	for _, test := range []struct {
		name   string
		node   int32 // 1 is the active controller
		known  bool  // the metadata names its controllers
		voters int
		waits  time.Duration
		goesOn bool
	}{
		{"others lead", 2, true, 1, 2 * foreignTimeout, true},
		{"no leader", 2, false, 1, 2 * foreignTimeout, false},
		{"it leads, alone", 1, true, 1, 2 * foreignTimeout, false},
		{"it leads, elected", 1, true, 3, 4 * foreignTimeout, true},
		{"others start late", 2, false, 3, 2 * foreignTimeout, true},
		{"others never start", 2, false, 3, 4 * foreignTimeout, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, nil)
			const old = "127.0.0.1:9193"
			ln, err := c.net.Listen(old)
			if err != nil {
				t.Fatal(err)
			}
			defer quorumtest.Serve(ln, "another", untouched{t}).Close()
			failed := make(chan error, 1)
			u := c.broker(test.node, func(cfg *Config) {
				cfg.Named, cfg.Enrollment = []string{old}, enrollment(test.node, 1)
				cfg.Incarnation = cfg.Enrollment.IncarnationID // one process has both roles
				cfg.Voters, cfg.RegistrationTimeout = func() int { return test.voters }, 3*foreignTimeout
				cfg.OnFailure = func(err error) { failed <- err }
				if !test.known {
					cfg.Controllers = at(old)
				}
			})
			defer u.Close()
			var failure error
			select {
			case failure = <-failed:
			case <-time.After(test.waits): // simulated time
			}
			if goesOn := failure == nil; goesOn != test.goesOn {
				t.Errorf("%s: failure: %v, want to continue: %v", test.name, failure, test.goesOn)
			}
		})
	}
}

// untouched is a controller that must receive no request other than the cluster id check.
type untouched struct{ t *testing.T }

func (u untouched) Dispatch(req kmsg.Request, _ func(kmsg.Response)) bool {
	u.t.Errorf("it was sent %s", kmsg.NameForKey(req.Key()))
	return false
}

// TestForeignControllerAtKnownAddress checks that a broker continues if another cluster's
// controller takes over a known address, and sends it no requests.
func TestForeignControllerAtKnownAddress(t *testing.T) {
	c := newCluster(t, nil)
	const taken = "127.0.0.1:9193"
	ln, err := c.net.Listen(taken)
	if err != nil {
		t.Fatal(err)
	}
	mismatch := quorumtest.Serve(ln, "another", untouched{t})
	defer mismatch.Close()
	u := c.broker(2, func(cfg *Config) {
		cfg.Controllers, cfg.Named = at(taken, controllerAddr), []string{taken, controllerAddr}
	})
	if err := u.WaitRegistered(nil); err != nil {
		t.Fatal(err)
	}
	c.restart() // the search for the active controller now also reaches the foreign one
	c.await(u, func(img *metaimage.Image) bool { return img.Offset() >= c.holder.Load().Offset() })
	if _, err := u.NextProducerID(time.Minute, nil); err != nil {
		t.Error(err)
	}
	u.Close()
}

func enrollment(id int32, incarnation byte) *kmsg.ControllerRegistrationRequest {
	req := kmsg.NewPtrControllerRegistrationRequest()
	req.ControllerID, req.IncarnationID = id, kafka.UUID{incarnation}
	l := kmsg.NewControllerRegistrationRequestListener()
	l.Name, l.Host, l.Port = "CONTROLLER", fmt.Sprint("h", incarnation), 9093
	req.Listeners = append(req.Listeners, l)
	return req
}

// TestControllersTakeTurns checks that two controllers with the same id overwrite each other's
// registration less and less often. Each registration is a record in the metadata log.
func TestControllersTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil)
		for i := range 2 {
			u := c.broker(int32(2+i), func(cfg *Config) { cfg.Enrollment = enrollment(7, byte(1+i)) })
			defer u.Close()
		}
		const recordsMax = 30 // for a minute in which each registers every ten seconds
		sub := c.holder.Subscribe()
		defer sub.Close()
		for minute := time.After(time.Minute); ; {
			select {
			case <-sub.Wake():
			case <-minute:
				return
			}
			if n := c.holder.Load().Offset(); n > recordsMax {
				t.Fatalf("%d records in less than a minute", n)
			}
		}
	})
}

// TestControllerIsEnrolledAgain checks that a controller restores its registration if another node
// overwrote it during a pause. The registration of a node that sends heartbeats cannot be
// overwritten.
func TestControllerIsEnrolledAgain(t *testing.T) {
	c := newCluster(t, nil)
	u := c.broker(2, func(cfg *Config) { cfg.Enrollment = enrollment(7, 1) })
	enrolled := func(img *metaimage.Image) bool {
		r := img.Controller(7)
		return r != nil && r.IncarnationID == kafka.UUID{1}
	}
	c.await(u, enrolled)
	before := u.cfg.Holder.Load().Offset()
	if err := u.sendEnrollment(enrollment(7, 2)); err != nil {
		t.Fatal(err)
	}
	c.await(u, func(img *metaimage.Image) bool { return img.Offset() > before+1 && enrolled(img) })
	u.SetReady()
	if err := u.WaitUnfenced(nil); err != nil {
		t.Fatal(err)
	}
	if err := u.sendEnrollment(enrollment(2, 3)); !errors.Is(err, errDuplicate) {
		t.Errorf("a controller with the id of a live broker: %v", err)
	}
}

// stuck is a network whose connections never respond.
type stuck struct{ transport.Network }

// TestCloseWhileWaiting checks that Close interrupts every wait.
func TestCloseWhileWaiting(t *testing.T) {
	clk := sysclock.New()
	net := memnet.New(clk)
	ln, err := net.Listen(controllerAddr)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	u, err := New(Config{
		Clock: clk, Network: stuck{net}, Events: event.Discard{}, Holder: published.New(metaimage.New("c")),
		Controllers: at(controllerAddr), NodeID: 1, ClusterID: "c", HeartbeatInterval: time.Second,
		OnFailure: func(err error) { t.Error(err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 3)
	go func() { ended <- u.WaitUnfenced(nil) }()
	go func() { _, err := u.NextProducerID(time.Minute, nil); ended <- err }()
	go func() {
		_, err := u.Forward(kmsg.NewPtrCreateTopicsRequest(), time.Hour)
		ended <- err
	}()
	u.Close()
	for range 3 {
		if err := <-ended; err == nil {
			t.Error("no error")
		}
	}
}

// A node whose image has all committed records learns that immediately, without waiting for an
// empty long poll to time out.
func TestCatchUpWithoutRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil)
		c.ready(c.broker(1, nil))
		synctest.Wait()
		began := time.Now()
		u := c.broker(2, func(cfg *Config) { cfg.Holder = c.holder })
		<-u.CaughtUp()
		if took := time.Since(began); took >= fetchWaitMax/2 {
			t.Errorf("it took %s of virtual time", took)
		}
	})
}

// asksAll counts the fetches that do and do not request all committed records.
type asksAll struct {
	quorumtest.Dispatcher
	all, rest atomic.Int32
}

func (a *asksAll) Dispatch(req kmsg.Request, reply func(kmsg.Response)) bool {
	if fetch, is := req.(*kmsg.FetchRequest); is && metarecord.All(fetch) {
		a.all.Add(1)
	} else if is {
		a.rest.Add(1)
	}
	return a.Dispatcher.Dispatch(req, reply)
}

// TestStartRequestsAllCommittedRecords checks that a starting node requests all committed records, because it
// truncates its logs based on them. Later fetches do not.
func TestStartRequestsAllCommittedRecords(t *testing.T) {
	c := newCluster(t, nil)
	asked := &asksAll{Dispatcher: c.q}
	c.server.Replace(asked)
	u := c.broker(1, nil)
	<-u.CaughtUp()
	all := asked.all.Load()
	if all == 0 {
		t.Error("no fetch asked for all")
	}
	c.ready(u)
	create(c, u, "a")
	c.await(u, func(img *metaimage.Image) bool { return img.TopicByName("a") != nil })
	if now := asked.all.Load(); now != all || asked.rest.Load() == 0 {
		t.Errorf("once it had all, %d more fetches asked for it", now-all)
	}
}
