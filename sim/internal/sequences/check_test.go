package sequences

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/net/memnet"
)

// storeDelay is the duration of a node's request to its store, so that kills interrupt uploads.
const storeDelay = 2 * time.Millisecond

// store is a bucket, with what the test knows about its restore points.
type store struct {
	bucket *simstore.Bucket
	key    *masterKey // nil without encryption
	ledger *ledger
	// shredded has the names of the shredded topics.
	shredded map[string]bool
	// restored has the restore points that were whole in the last check.
	restored map[backupapi.Point]*proof
	// harmed is set from the loss of an object until its remedy. Restore points may then become damaged.
	harmed bool
	// verified has the restore points that an operator has verified during that time.
	verified map[backupapi.Point]bool

	mu       sync.Mutex
	storedMs map[string]int64 // when each object was last written
}

// proof is a successful restore.
type proof struct {
	state state
	// read names the objects that the restore has read, and inputs is their fingerprint.
	read   []string
	inputs string
}

func newStore(key *masterKey, first state) *store {
	return &store{bucket: &simstore.Bucket{}, key: key, ledger: newLedger(first), shredded: map[string]bool{}, storedMs: map[string]int64{}}
}

func (s *store) client(c *cable) *simstore.Client {
	return &simstore.Client{Bucket: s.bucket, Clock: sysclock.New(), Faults: func(op simstore.Op, name string) simstore.Fault {
		if c.isCut() {
			return simstore.Fault{Err: simstore.ErrUnavailable}
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if op == simstore.Put {
			s.storedMs[name] = time.Now().UnixMilli()
		}
		return simstore.Fault{Delay: storeDelay}
	}}
}

func (s *store) storedAt(name string) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.storedMs[name]
}

// snapshot is all that a restore may use.
type snapshot struct {
	bucket  *simstore.Bucket
	key     *masterKey
	cluster string
	points  []backupapi.Point
}

func (s *store) snapshot(ctx context.Context) (x snapshot, err error) {
	x = snapshot{bucket: s.bucket.Clone(), key: s.key.clone()}
	for _, name := range x.bucket.Names() {
		if strings.Contains(name, "/backup/points/") {
			x.cluster, _, _ = strings.Cut(name, "/")
		}
	}
	if x.cluster != "" {
		x.points, err = backupapi.Points(ctx, &simstore.Client{Bucket: x.bucket}, x.cluster)
	}
	return x, err
}

// fingerprint describes the master keys, the key rings and some other objects.
func (x snapshot) fingerprint(names []string) string {
	var b strings.Builder
	if x.key != nil {
		fmt.Fprintln(&b, x.key.oldest)
	}
	for _, name := range x.bucket.Names() {
		if strings.Contains(name, "/keys/") || slices.Contains(names, name) {
			data, _ := x.bucket.Object(name)
			fmt.Fprintln(&b, name, crc32.ChecksumIEEE(data))
		}
	}
	return b.String()
}

// check applies the rules of the package.
func (r *run) check() {
	for _, s := range r.stores {
		r.checkStore(s)
	}
	r.eventually("read the running cluster", func() error {
		found, err := r.client.read(r.transaction != nil)
		if err != nil {
			return err
		}
		return r.store.ledger.now().compare(found)
	})
}

var errNotRestored = errors.New("the restore has failed")

// checkStore restores the points that a store lists as whole.
func (r *run) checkStore(s *store) {
	r.checkUnverified(s, func(backupapi.Point) bool { return false })
}

func anyPoint(backupapi.Point) bool { return true }

// checkUnverified is like checkStore, but the restore of some points may fail.
func (r *run) checkUnverified(s *store, unverified func(backupapi.Point) bool) {
	x, err := s.snapshot(r.ctx)
	r.must("list the restore points", err)
	whole := slices.DeleteFunc(slices.Clone(x.points), func(p backupapi.Point) bool { return !p.Whole() })
	for p := range s.restored {
		if !s.harmed && time.Since(time.UnixMilli(p.TimeMs)) < retention && !slices.Contains(whole, p) {
			r.fatalf("restore point %d at %s is no longer whole: the store lists %+v", p.Sequence, p.Time(), x.points)
		}
	}
	proofs, failures := make([]*proof, len(whole)), make([]error, len(whole))
	var restores sync.WaitGroup
	for i, p := range whole {
		r.counts["whole restore points checked"]++
		proofs[i] = s.restored[p]
		if proofs[i] == nil || proofs[i].inputs != x.fingerprint(proofs[i].read) {
			r.counts["restores on a new node"]++
			restores.Go(func() { proofs[i], failures[i] = r.prove(s, x, p) })
		}
	}
	restores.Wait()
	s.restored = map[backupapi.Point]*proof{}
	for i, p := range whole {
		switch {
		case failures[i] == nil:
			s.restored[p] = proofs[i]
		case unverified(p) && errors.Is(failures[i], errNotRestored):
			r.counts["restores that failed before a verification"]++
		default:
			r.fatalf("restore point %d at %s is listed as whole, but: %v\nthe store lists %+v", p.Sequence, p.Time(), failures[i], x.points)
		}
	}
}

// prove restores a point on a new node with its own network, and compares that node with the ledger.
func (r *run) prove(s *store, x snapshot, point backupapi.Point) (*proof, error) {
	var mu sync.Mutex
	read := map[string]bool{}
	source := &simstore.Client{Bucket: x.bucket, Faults: func(op simstore.Op, name string) simstore.Fault {
		mu.Lock()
		defer mu.Unlock()
		if op == simstore.Get {
			read[name] = true
		}
		return simstore.Fault{}
	}}
	link, warnings := &cable{Network: memnet.New(sysclock.New())}, &journal{}
	cfg, err := nodeConfig(1, memfs.New(), sink{warnings, "restored node", link}, "log.cleaner.enable=false", "controlled.shutdown.enable=false")
	if err != nil {
		return nil, err
	}
	cfg.Network, cfg.Store, cfg.MasterKey = link, &simstore.Client{Bucket: &simstore.Bucket{}}, x.key.orNone()
	cfg.Restore = &broker.Restore{Store: source, AtMs: point.TimeMs, Drill: true}
	p, err := launch(&r.processes, cfg)
	if err != nil {
		return nil, err
	}
	defer p.cancel()
	err = p.awaitReady()
	if err != nil {
		return nil, fmt.Errorf("%w: %w\n%s", errNotRestored, err, warnings)
	}
	c := connect(r.ctx, link.Network, 1)
	defer c.Close()
	var matched state
	err = retry(patience/6, func() error { // the coordinator first ends the open transactions
		found, err := c.read(false)
		if err == nil {
			matched, err = s.ledger.match(found, point.TimeMs, s.storedAt(point.Name(x.cluster)), s.shredded)
		}
		if err == nil && matched == nil {
			return errors.New("the ledger has no state of that time")
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("the restored node differs from the ledger: %w\n%s", err, warnings)
	}
	mu.Lock()
	defer mu.Unlock()
	names := slices.Collect(maps.Keys(read))
	return &proof{state: matched, read: names, inputs: x.fingerprint(names)}, nil
}

// provedPoints returns the restore points of the last check, oldest first.
func (s *store) provedPoints() []backupapi.Point {
	return slices.SortedFunc(maps.Keys(s.restored), func(a, b backupapi.Point) int { return int(a.TimeMs - b.TimeMs) })
}
